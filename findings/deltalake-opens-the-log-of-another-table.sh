#!/usr/bin/env bash
# deltalake 1.7.0 writes the table `a%20b`, but then reads the log of its neighbour `a b`.
#
# The URL is `s3://bucket/a%2520b` both times. The writer decodes it once, and the log reader twice.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill ${server:-} 2>/dev/null; wait; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -qy -p ./minio -c conda-forge minio-server=2025.01.20.14.49.07 >/dev/null
python3 -m pip install -q --no-compile --target lib deltalake==1.7.0
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
HOME=$folder MINIO_ROOT_USER=a-user MINIO_ROOT_PASSWORD=a-secret MINIO_BROWSER=off MINIO_UPDATE=off \
  minio/bin/minio server data --address "127.0.0.1:$port" >/dev/null 2>&1 &
server=$!

export AWS_ENDPOINT_URL=http://127.0.0.1:$port AWS_ALLOW_HTTP=true AWS_REGION=us-east-1
export AWS_ACCESS_KEY_ID=a-user AWS_SECRET_ACCESS_KEY=a-secret
curl -sf --aws-sigv4 aws:amz:us-east-1:s3 -u a-user:a-secret -H "x-amz-content-sha256: UNSIGNED-PAYLOAD" \
  -X PUT --retry 30 --retry-delay 1 --retry-all-errors "$AWS_ENDPOINT_URL/bucket"
PYTHONPATH=lib python3 - <<'PY'
import os
from arro3.core import Array, DataType, Table
from deltalake import DeltaTable, write_deltalake

for path, column in [("a%20b", "with_space"), ("a%2520b", "with_percent")]:
    write_deltalake(f"s3://bucket/{path}", Table.from_pydict({column: Array([1], DataType.int64())}))
[field] = DeltaTable("s3://bucket/a%2520b").schema().fields
stored = sorted(os.listdir("data/bucket"))
print(f"deltalake 1.7.0 stores {stored}; the table a%20b has the column {field.name}")
assert stored == ["a b", "a%20b"] and field.name == "with_space"
PY
