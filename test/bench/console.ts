/**
 * `npm run bench console [-- --keys N --seconds N]` opens a small and a large folder in Chromium,
 * and measures what ten open consoles cost three servers. The two sides of each alternate.
 */
import { parseArgs } from 'node:util';

import { sumOf } from '@azimuth/common';
import type { Browser } from 'playwright-core';

import { pause } from '../chaos/eventually';
import { openBrowser, Visitor } from '../console/browser';
import { wholeNumberOption } from '../options/number-option';
import { markdownTable, median } from './report';
import { BenchClient } from './s3-client';
import { azimuth, withStore } from './stores';
import type { RunningStore } from './stores';
import { fill, measureIdle } from './workload';

const { values } = parseArgs({
  options: {
    keys: { type: 'string', default: '200000' },
    seconds: { type: 'string', default: '20' },
  },
});
const FOLDERS = { small: 200, large: wholeNumberOption('keys', values.keys, 200) };
const SECONDS = wholeNumberOption('seconds', values.seconds, 1);
const [OPENINGS, TURNS, CONSOLES, SETTLE_MS] = [15, 7, 10, 5_000];

/** Opens a console and signs in. `number` selects the server. */
async function signIn(browser: Browser, { target }: RunningStore, number: number) {
  const endpoint = target.endpoints[number % target.endpoints.length]!;
  const { url } = await fetch(endpoint, { headers: { accept: 'text/html' } });
  return (await Visitor.arrive(browser, url)).signIn(target);
}

async function measureConsoles(browser: Browser, store: RunningStore): Promise<string> {
  const processes = store.machines.flat().map((pid) => ({ role: 'server', pid }));
  const visitors: Visitor[] = [];
  while (visitors.length < CONSOLES) visitors.push(await signIn(browser, store, visitors.length));
  let responses = 0;
  for (const { page } of visitors) page.on('response', () => (responses += 1));
  // The pages stay open in both measurements: machine load lowers an idle server's CPU time.
  const measure = async (isOffline: boolean) => {
    for (const { page } of visitors) await page.context().setOffline(isOffline);
    await pause(SETTLE_MS);
    responses = 0;
    const percent = 100 * sumOf([...(await measureIdle(processes, SECONDS)).values()]);
    return { percent, responses: responses };
  };
  const rows = [];
  for (let turn = 1; turn <= TURNS; turn += 1) {
    const [offline, open] = [await measure(true), await measure(false)];
    const figures = [offline.percent, open.percent, open.percent - offline.percent];
    rows.push([`${turn}`, ...figures.map((each) => each.toFixed(1)), `${open.responses}`]);
  }
  for (const { page } of visitors) await page.context().close();
  return markdownTable(['turn', 'offline, % of a core', 'online', 'difference', 'calls'], rows);
}

async function measureFolders(browser: Browser, store: RunningStore): Promise<string> {
  const client = new BenchClient(store.target, 128);
  const run = { client, processes: () => [], secondsPerCell: 0, warmUpSeconds: 0 };
  for (const [bucket, keys] of Object.entries(FOLDERS)) {
    await client.succeed({ method: 'PUT', path: `/${bucket}` });
    await fill({ ...run, bucket, written: new Map() }, { sizeBytes: 0, keys }, () => undefined);
  }
  await client.close();
  await pause(SETTLE_MS);
  const { page } = await signIn(browser, store, 0);
  const times = { small: [] as number[], large: [] as number[] };
  for (let opening = 0; opening < OPENINGS; opening += 1) {
    for (const [bucket, list] of Object.entries(times)) {
      await page.goto(`/buckets/${bucket}`);
      await page.getByRole('link', { name: '0/' }).waitFor();
      // Timed inside the page, because the browser driver's delays exceed the difference.
      list.push(
        await page.evaluate<number>(`new Promise((resolve) => {
          const startMs = performance.now();
          document.querySelector('tbody a').click();
          const look = () => document.querySelectorAll('tbody tr').length > 1
            ? resolve(performance.now() - startMs) : requestAnimationFrame(look);
          look();
        })`),
      );
    }
  }
  const [small, large] = [median(times.small), median(times.large)];
  return markdownTable(
    [`${FOLDERS.small} keys, ms`, `${FOLDERS.large} keys, ms`, 'ratio'],
    [[small.toFixed(0), large.toFixed(0), (large / small).toFixed(2)]],
  );
}

void withStore(azimuth, async (store) => {
  const browser = await openBrowser();
  try {
    for (const measure of [measureConsoles, measureFolders])
      process.stdout.write(`${await measure(browser, store)}\n\n`);
  } finally {
    await browser.close();
  }
});
