#!/usr/bin/env bash
# grpc-js keeps copies of the sent messages of a client stream although retries are turned off.
#
# With `grpc.enable_retries: 0`, @grpc/grpc-js 1.14.7 still fills its retry buffer until the server
# sends response headers, or until the buffer has 1 MiB. It counts the length of each message, but a
# small Buffer keeps its whole slab of Node's pool alive. `grpc.per_rpc_retry_buffer_size` limits it.
# Seen: of 1 MB of delivered messages, all is kept by default, and nothing with a limit of 4 KiB.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init --yes >/dev/null
npm install --silent --no-audit --no-fund @grpc/grpc-js@1.14.7

cat >count.js <<'JS'
const grpc = require('@grpc/grpc-js');
const { setTimeout: sleep } = require('node:timers/promises');

const same = (bytes) => bytes;
const server = new grpc.Server();
let received = 0;
server.register('/t/Send', (call) => call.on('data', () => (received += 1)), same, same, 'clientStream');

async function bufferBytes() {
  for (let round = 0; round < 3; round += 1) await sleep(100).then(gc);
  return process.memoryUsage().arrayBuffers;
}

async function keptMegabytes(port, options) {
  const client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), {
    'grpc.enable_retries': 0,
    ...options,
  });
  const stream = client.makeClientStreamRequest('/t/Send', same, same, () => undefined);
  const before = await bufferBytes();
  received = 0;
  for (let count = 0; count < 20; count += 1) stream.write(Buffer.alloc(50_000));
  while (received < 20) await sleep(50);
  const kept = Math.round(Math.max(0, (await bufferBytes()) - before) / 1e6);
  stream.cancel();
  return kept;
}

server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), async (_, port) => {
  const limited = { 'grpc.per_rpc_retry_buffer_size': 4_096 };
  console.log(await keptMegabytes(port, {}), await keptMegabytes(port, limited));
  process.exit(0);
});
JS
output=$(node --expose-gc count.js)
echo "@grpc/grpc-js 1.14.7, kept megabytes by default and with a limit: $output"
[ "$output" = '1 0' ]
