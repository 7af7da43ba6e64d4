#!/usr/bin/env bash
# SeaweedFS honours `encoding-type=url` in ListObjectsV2, but ignores it in ListObjectVersions.
#
# A client that decodes the keys, because it has asked for the encoding, fails on `100%.txt`.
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
s3 'bucket/100%25.txt' -X PUT -d x
key_in() { s3 "bucket?encoding-type=url&$1" | grep -oP '(?<=<Key>)[^<]*'; }
objects=$(key_in list-type=2) versions=$(key_in versions=)
echo "SeaweedFS 4.18: ListObjectsV2 has $objects, ListObjectVersions has $versions"
[ "$objects" = '100%25.txt' ] && [ "$versions" = '100%.txt' ]
