'use strict';

// A fake server. The launcher's tests check how processes are managed, not the roles.
const { readFileSync } = require('node:fs');
const { createServer } = require('node:http');

const server = JSON.parse(readFileSync(process.argv[process.argv.indexOf('--config') + 1], 'utf8'));
const config = Object.assign(
  { adminPort: server.port + 4 },
  server,
  ...server.roles.map((role) => server[role]),
);
const respond = (text) => (_request, response) => response.end(text);
createServer((request, response) => {
  const isReady = config.waitsFor === undefined || request.url !== '/readyz';
  response.writeHead(isReady ? 200 : 503).end(isReady ? 'ok' : `waits for ${config.waitsFor}\n`);
}).listen(config.adminPort, config.host);
if (config.httpPort !== undefined) {
  createServer(respond(config.name)).listen(config.httpPort, config.host);
}
if (config.workerPort !== undefined) {
  const code = `require('node:http').createServer((_, r) => r.end('' + process.pid)).listen(${config.workerPort})`;
  require('node:child_process').spawn(process.execPath, ['-e', code]);
}
if (config.crash === true) setTimeout(() => process.exit(3), 300);
process.on('SIGINT', () => undefined);
process.on('SIGTERM', () => process.exit(0));
process.stdin.on('end', () => process.exit(0)).resume();
