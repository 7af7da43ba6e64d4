/** An operator moves a bucket in from another store. */
import type { Browser } from 'playwright-core';

import { ROOT_KEYS, SingleServer } from '../integration/single-server';
import { openBrowser, Visitor } from './browser';

const Bucket = 'moving';
const CONSOLE_PORT_OFFSET = 5;

let source: SingleServer;
let target: SingleServer;
let browser: Browser;

jest.setTimeout(240_000);

beforeAll(async () => {
  [source, target, browser] = await Promise.all([
    SingleServer.start(),
    SingleServer.start(),
    openBrowser(),
  ]);
});

afterAll(async () => {
  await browser.close();
  await Promise.all([source.remove(), target.remove()]);
});

it('plans, starts, verifies and finishes an import', async () => {
  await source.s3.createBucket({ Bucket });
  await source.s3.putObject({ Bucket, Key: 'cat', Body: 'meow' });
  const url = `http://127.0.0.1:${target.process.port + CONSOLE_PORT_OFFSET}`;
  const root = await (await Visitor.arrive(browser, url)).signIn(ROOT_KEYS);
  const fields = {
    Endpoint: `http://${source.process.address}`,
    'Access key': ROOT_KEYS.accessKey,
    'Secret key': ROOT_KEYS.secretKey,
  };
  const ask = async (
    button: string,
    values: Parameters<Visitor['submit']>[0],
    response: string,
  ) => {
    await root.press(button);
    await root.submit(values);
    await root.sees(response, root.dialog);
    await root.inspect(`import-${button}`);
    await root.press('Close', root.dialog);
  };
  await root.page.getByRole('link', { name: 'Import' }).click();
  await root.sees('No import runs.');

  await ask('Plan', fields, 'would copy 1 bucket with 1 version');
  await root.change('Start an import', fields);
  await root.sees('following');
  await root.inspect('import-running');
  await ask('Verify', { 'Also compare byte for byte': true }, '0 differences in 1 version');
  await ask('Finish', {}, 'The import is finished.');

  await root.sees('No import runs.');
  expect(String(await target.read(Bucket, 'cat'))).toBe('meow');
});
