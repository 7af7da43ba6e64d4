#!/usr/bin/env bash
# ListObjectVersions of SeaweedFS, paged by its own markers, omits `logs-old/` beside `logs/`.
#
# One large page has all six keys. Pages of two end without an error, and lack `logs-old/a`.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill -9 $(jobs -p) 2>/dev/null || true; wait 2>/dev/null; rm -rf "$folder"' EXIT
cd "$folder"
free_port() { python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
port=$(free_port)
micromamba create -qy -p ./weed -c conda-forge seaweedfs=4.18 >/dev/null
ports=("-s3.port=$port" -s3.port.iceberg=0)
for name in {master,volume,filer}.port {s3,master,volume,filer}.port.grpc; do ports+=("-$name=$(free_port)"); done
export AWS_ACCESS_KEY_ID=a-user AWS_SECRET_ACCESS_KEY=a-secret
HOME=$folder weed/bin/weed server -ip=127.0.0.1 -ip.bind=127.0.0.1 -dir="$folder" -s3 "${ports[@]}" \
  -volume.max=50 -master.volumeSizeLimitMB=10 -master.telemetry=false >/dev/null 2>&1 &

# Older versions of curl sign the query as it is, so it must be sorted and encoded.
s3() {
  curl -sf --aws-sigv4 aws:amz:us-east-1:s3 -u a-user:a-secret -H "x-amz-content-sha256: UNSIGNED-PAYLOAD" \
    -H "content-type: text/plain" "http://127.0.0.1:$port/$1" "${@:2}"
}
s3 bucket -X PUT --retry 120 --retry-delay 1 --retry-all-errors
s3 'bucket?versioning=' -X PUT -d '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'
s3 'bucket/logs/[1-5]' -X PUT -d x
s3 bucket/logs-old/a -X PUT -d x
field() { grep -oP "(?<=<$1>)[^<]*" <<<"$page"; }
list() {
  local query="max-keys=$1"
  for _ in {1..10}; do
    page=$(s3 "bucket?$query&versions=")
    field Key
    [ "$(field IsTruncated)" = true ] || break
    query="key-marker=$(field NextKeyMarker | sed s,/,%2F,g)&max-keys=$1&version-id-marker=$(field NextVersionIdMarker)"
  done
}
whole=$(list 1000 | xargs) paged=$(list 2 | xargs)
echo "SeaweedFS 4.18, one page: $whole; pages of two: $paged"
[[ $whole == *logs-old/a* && $paged == *logs/5* && $paged != *logs-old/a* ]]
