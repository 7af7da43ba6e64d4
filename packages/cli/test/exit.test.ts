import { execFileSync } from 'node:child_process';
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
