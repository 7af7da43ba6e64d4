import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemFiles } from '@azimuth/common';

import type { AdminCaller } from '../src/api/admin-caller';
import { verifyTrailCopy } from '../src/audit/verify-trail-copy';

const directory = mkdtempSync(join(tmpdir(), 'azimuth-trail-copy-'));
afterAll(() => rmSync(directory, { recursive: true }));

it('yields to the event loop while it reads, so that the admin session keeps its heartbeats', async () => {
  writeFileSync(join(directory, 'events.json'), '{}');
  const order: string[] = [];
  const call = (name: string) => {
    order.push(name);
    if (order.length === 1) setImmediate(() => order.push('heartbeat'));
    return Promise.resolve([]);
  };
  await verifyTrailCopy(systemFiles, { call } as Pick<AdminCaller, 'call'>, directory, {});
  expect(order.slice(0, 3)).toEqual(['ListAuditTrailChains', 'heartbeat', 'ProbeAuditTrail']);
});
