import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';

it('a pipe gets all output before the process exits', () => {
  const bytes = 1 << 20;
  const script = `
    process.stdout.write(Buffer.alloc(${bytes}));
    setInterval(() => 'a connection that keeps the process alive', 1000);
    require(${JSON.stringify(join(__dirname, '../src/exit.ts'))}).exitAfterOutput();`;
  const output = execFileSync(process.execPath, ['--require', 'tsx/cjs', '-e', script], {
    maxBuffer: 2 * bytes,
  });
  expect(output).toHaveLength(bytes);
});

it.each([
  ['ends with its code', '', { status: 3, signal: null }],
  [
    'is killed when its exit does not end',
    'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20_000)',
    { status: null, signal: 'SIGKILL' },
  ],
])('a process with a limited exit %s', (_, atExit, ending) => {
  const script = `
    require(${JSON.stringify(join(__dirname, '../src/exit.ts'))}).limitExit(1_000);
    process.on('exit', () => { ${atExit} });
    process.exit(3);`;
  expect(spawnSync(process.execPath, ['--require', 'tsx/cjs', '-e', script])).toMatchObject(ending);
});
