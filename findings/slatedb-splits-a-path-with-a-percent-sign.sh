#!/usr/bin/env bash
# SlateDB 0.17.0 stores the database `100%` below two other prefixes: `100%25` and `100%2525`.
#
# It encodes the path once for some files and twice for others. A backup, a policy or a lifecycle
# rule for one prefix therefore covers only a part of the database.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill ${server:-} 2>/dev/null; wait; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -qy -p ./minio -c conda-forge minio-server=2025.01.20.14.49.07 >/dev/null
python3 -m pip install -q --no-compile --target lib slatedb==0.17.0
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
HOME=$folder MINIO_ROOT_USER=a-user MINIO_ROOT_PASSWORD=a-secret MINIO_BROWSER=off MINIO_UPDATE=off \
  minio/bin/minio server data --address "127.0.0.1:$port" >/dev/null 2>&1 &
server=$!

export AWS_ENDPOINT_URL=http://127.0.0.1:$port AWS_ALLOW_HTTP=true AWS_REGION=us-east-1
export AWS_ACCESS_KEY_ID=a-user AWS_SECRET_ACCESS_KEY=a-secret
curl -sf --aws-sigv4 aws:amz:us-east-1:s3 -u a-user:a-secret -H "x-amz-content-sha256: UNSIGNED-PAYLOAD" \
  -X PUT --retry 30 --retry-delay 1 --retry-all-errors "$AWS_ENDPOINT_URL/bucket"
PYTHONPATH=lib python3 - <<'PY'
import asyncio
import os
from slatedb.uniffi import DbBuilder, ObjectStore

async def write():
    db = await DbBuilder("100%", ObjectStore.resolve("s3://bucket")).build()
    await db.put(b"key", b"value")
    await db.shutdown()

asyncio.run(write())
# MinIO stores each prefix as a directory with the same name.
stored = {prefix: os.listdir(f"data/bucket/{prefix}") for prefix in os.listdir("data/bucket")}
print("SlateDB 0.17.0 stores:", stored)
assert sorted(stored) == ["100%25", "100%2525"]
PY
