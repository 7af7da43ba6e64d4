#!/usr/bin/env bash
# MinIO closes the connection after it has denied the GET of an object that exists, and does not say so.
#
# HTTP/1.1 asks a server to send `Connection: close` with its last answer. MinIO sends a complete 403
# without it. A client with a pool sends its next request into that connection, and without retries
# it gets "socket hang up" for a request that has nothing to do with the denied one.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill ${server:-} 2>/dev/null; wait; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -qy -p ./minio -c conda-forge minio-server=2025.01.20.14.49.07 >/dev/null
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
HOME=$folder MINIO_ROOT_USER=a-user MINIO_ROOT_PASSWORD=a-secret MINIO_BROWSER=off MINIO_UPDATE=off \
  minio/bin/minio server data --address "127.0.0.1:$port" >/dev/null 2>&1 &
server=$!

put() {
  curl -sf --aws-sigv4 aws:amz:us-east-1:s3 -u a-user:a-secret -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
    -X PUT "http://127.0.0.1:$port/$1" "${@:2}"
}
put bucket --retry 30 --retry-delay 1 --retry-all-errors
put bucket/present -H 'content-type: text/plain' -d text
python3 - "$port" <<'EOF'
import http.client, sys

def after_get(key):
    connection = http.client.HTTPConnection('127.0.0.1', int(sys.argv[1]))
    connection.request('GET', f'/bucket/{key}')
    answer = connection.getresponse()
    answer.read()
    try:
        connection.request('GET', '/bucket')
        following = connection.getresponse().status
    except ConnectionError:
        following = 'dropped'
    print(f'MinIO 2025-01-20, anonymous GET of {key}: {answer.status}, Connection: {answer.getheader("connection")}; next request: {following}')
    return answer.status, answer.will_close, following

assert [after_get('absent'), after_get('present')] == [(403, False, 403), (403, False, 'dropped')]
EOF
