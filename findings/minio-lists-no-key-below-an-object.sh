#!/usr/bin/env bash
# MinIO serves the key `a/b`, but leaves it out of its listings while the object `a` exists.
#
# In S3, the two keys have nothing to do with each other. A program that copies what a bucket lists
# reports success, and has lost `a/b`.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill ${server:-} 2>/dev/null; wait; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -qy -p ./minio -c conda-forge minio-server=2025.01.20.14.49.07 >/dev/null
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
HOME=$folder MINIO_ROOT_USER=a-user MINIO_ROOT_PASSWORD=a-secret MINIO_BROWSER=off MINIO_UPDATE=off \
  minio/bin/minio server data --address "127.0.0.1:$port" >/dev/null 2>&1 &
server=$!

s3() {
  curl -sf --aws-sigv4 aws:amz:us-east-1:s3 -u a-user:a-secret -H "x-amz-content-sha256: UNSIGNED-PAYLOAD" \
    -H "content-type: text/plain" "http://127.0.0.1:$port/$1" "${@:2}"
}
s3 bucket -X PUT --retry 30 --retry-delay 1 --retry-all-errors
for key in a/b a; do s3 "bucket/$key" -X PUT -d "text of $key"; done
listed=$(s3 bucket | grep -o '<Key>[^<]*' | cut -c6- | xargs)
served=$(s3 bucket/a/b)
echo "MinIO 2025-01-20 lists: $listed; GET of a/b: $served"
[ "$listed" = a ] && [ "$served" = 'text of a/b' ]
