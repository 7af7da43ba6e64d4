#!/usr/bin/env bash
# Polars 2.2.0 finds no file with a glob below an S3 prefix that contains `%`.
#
# It writes and reads the exact path, but percent-encodes the prefix of a glob once too often. With
# a schema, the scan returns no rows and no error. Hive partitions such as `hour=10%3A00` are affected.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill ${server:-} 2>/dev/null; wait; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -qy -p ./minio -c conda-forge minio-server=2025.01.20.14.49.07 >/dev/null
python3 -m pip install -q --no-compile --target lib polars==2.2.0
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
HOME=$folder MINIO_ROOT_USER=a-user MINIO_ROOT_PASSWORD=a-secret MINIO_BROWSER=off MINIO_UPDATE=off \
  minio/bin/minio server data --address "127.0.0.1:$port" >/dev/null 2>&1 &
server=$!

export AWS_ENDPOINT_URL=http://127.0.0.1:$port AWS_ALLOW_HTTP=true AWS_REGION=us-east-1
export AWS_ACCESS_KEY_ID=a-user AWS_SECRET_ACCESS_KEY=a-secret
curl -sf --aws-sigv4 aws:amz:us-east-1:s3 -u a-user:a-secret -H "x-amz-content-sha256: UNSIGNED-PAYLOAD" \
  -X PUT --retry 30 --retry-delay 1 --retry-all-errors "$AWS_ENDPOINT_URL/bucket"
PYTHONPATH=lib python3 - <<'PY'
import polars

frame = polars.DataFrame({"value": [1]})
counts = {}
for folder in ["hour=10", "hour=10%3A00"]:
    frame.write_parquet(f"s3://bucket/{folder}/part.parquet")
    for file in ["part.parquet", "*.parquet"]:
        scan = polars.scan_parquet(f"s3://bucket/{folder}/{file}", schema=frame.schema)
        counts[f"{folder}/{file}"] = scan.collect().height
print("Polars 2.2.0, rows:", counts)
assert list(counts.values()) == [1, 1, 1, 0]
PY
