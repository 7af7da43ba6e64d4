import { requestMac } from '@azimuth/cluster-client';
import type { BulkSessionKey } from '@azimuth/cluster-client';
import { seededRandom } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';

import { BulkSessions, newSessionSecret } from '../../src/server/bulk-sessions';

const [clock, random] = [new VirtualClock(), seededRandom(1)];
const secret = newSessionSecret('start-1', random);
const issued = new BulkSessions(secret, clock, random).issue({
  clusterId: 'c',
  zone: 'a',
  role: 'replication',
  nodeId: 'n',
});

function signed({ sessionId, key, generation, expiresMs }: BulkSessionKey) {
  const request = { method: 'GET', target: '/x', contentLength: 0, expires: `${expiresMs}` };
  const mac = requestMac(key, request, generation, request.expires).digest('hex');
  return { ...request, sessionId, mac };
}

it('lets each worker of a node check a session that another has issued', () => {
  expect(new BulkSessions(secret, clock, random).verify(signed(issued))).toBe('replication');
});

it.each([
  ['another role', secret, issued.sessionId.replace('replication', 'curator')],
  ['a later end', secret, issued.sessionId.replace('.', '.9')],
  ['no id', secret, ''],
  ['an earlier start of the node', newSessionSecret('start-1', random), issued.sessionId],
])('refuses a session with %s', (_, own, sessionId) => {
  const sessions = new BulkSessions(own, clock, random);
  expect(() => sessions.verify(signed({ ...issued, sessionId }))).toThrow('UNAUTHENTICATED');
});
