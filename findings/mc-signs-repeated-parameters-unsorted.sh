#!/usr/bin/env bash
# `mc watch` signs a query that other S3 servers cannot verify.
#
# Signature Version 4 sorts query parameters by name, and those with the same name by value, as
# botocore does. mc (minio-go) leaves the values of one name in the order in which it sends them.
# `mc watch` repeats `events`, so a server that sorts answers SignatureDoesNotMatch with the right key.
#
# Seen: mc 2025-08-13 sends ObjectCreated, ObjectRemoved, ObjectAccessed, and signs that order.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -qy -p ./mc -c conda-forge minio-client=2025.08.13.08.35.41 >/dev/null
python3 -m venv venv
venv/bin/pip install --quiet botocore==1.40.0

cat >run.py <<'PY'
import http.server, os, re, subprocess
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

seen = []

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if 'events=' in self.path:
            seen.append(self)
        body = b'<LocationConstraint/>'
        self.send_response(200)
        self.send_header('content-length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass

server = http.server.HTTPServer(('127.0.0.1', 0), Handler)
host = f'127.0.0.1:{server.server_port}'
env = {**os.environ, 'HOME': os.getcwd(), 'MC_HOST_s': f'http://a-user:a-long-secret@{host}'}
mc = subprocess.Popen(['mc/bin/mc', 'watch', 's/bucket'], env=env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
while not seen:
    server.handle_request()
mc.kill()

path, headers = seen[0].path, seen[0].headers
names, sent = re.search(r'SignedHeaders=(.*), ?Signature=(\w+)', headers['authorization']).groups()
request = AWSRequest('GET', f'http://{host}{path}', {name: headers[name] for name in names.split(';')})
request.context['timestamp'] = headers['x-amz-date']
signer = S3SigV4Auth(Credentials('a-user', 'a-long-secret'), 's3', 'us-east-1')
of_botocore = signer.canonical_request(request)
as_sent = of_botocore.replace(signer.canonical_query_string(request), path.split('?')[1])
matches = [signer.signature(signer.string_to_sign(request, each), request) == sent for each in (of_botocore, as_sent)]
print('mc 2025-08-13 sends', re.findall(r'events=s3%3A(\w+)', path))
print('its signature fits the sorted query: %s; the query as sent: %s' % tuple(matches))
assert matches == [False, True]
PY
timeout 60 venv/bin/python run.py
