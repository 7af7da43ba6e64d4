#!/usr/bin/env bash
# A listing of MinIO that begins after a key can say that it is complete while keys remain.
#
# The bucket has 100 keys `logs-N` and 2,500 keys `logs/NNNN`. After `logs/0000`, 2,499 remain, so the
# page must have 1,000 and be truncated. It has fewer, and IsTruncated is false.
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
s3 'bucket/logs-[0-99]' -X PUT -d x
s3 'bucket/logs/[0000-2499]' -X PUT -d x
page=$(s3 'bucket?marker=logs%2F0000')
count=$(grep -o '<Key>' <<<"$page" | wc -l)
truncated=$(grep -o '<IsTruncated>[a-z]*' <<<"$page" | cut -d'>' -f2)
echo "MinIO 2025-01-20, after logs/0000: $count keys, IsTruncated $truncated"
[ "$count" -lt 1000 ] && [ "$truncated" = false ]
