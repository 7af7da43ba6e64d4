#!/usr/bin/env bash
# `mc admin trace` never shows why a server has refused it.
#
# Other `mc admin` commands print the `Message` of a JSON error. For a trace, madmin-go closes the
# answer before it reads the error, so mc blames the server for JSON that it cannot parse.
#
# Seen: mc 2025-08-13 prints "Failed to parse server response (unexpected end of JSON input)".
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -qy -p ./mc -c conda-forge minio-client=2025.08.13.08.35.41 >/dev/null

cat >run.py <<'PY'
import http.server, os, subprocess, threading

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = b'{"Code":"AccessDenied","Message":"the reason"}'
        self.send_response(403)
        self.send_header('content-length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass

server = http.server.HTTPServer(('127.0.0.1', 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
env = {**os.environ, 'HOME': os.getcwd(), 'MC_HOST_s': f'http://a-user:a-long-secret@127.0.0.1:{server.server_port}'}

def error_of(*words):
    text = subprocess.run(['mc/bin/mc', 'admin', *words, 's'], env=env, capture_output=True, text=True).stderr
    print('mc 2025-08-13 admin', *words, '->', text.strip())
    return text

assert 'the reason' in error_of('user', 'list')
assert 'Failed to parse server response' in error_of('trace')
PY
timeout 60 python3 run.py
