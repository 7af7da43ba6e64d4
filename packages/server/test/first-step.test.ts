import { firstStep, NO_CLUSTER } from '../src/joining/first-step';
import type { Handshake } from '../src/joining/first-step';

const OTHER = 'f'.repeat(32);
const at = (nodeId: string, clusterId = NO_CLUSTER): Handshake => ({
  nodeId,
  clusterId,
  zone: nodeId,
  host: nodeId,
  port: 9001,
});
const { clusterId: BOOTSTRAPPED } = firstStep('a', [at('a'), at('b'), at('c')]) as {
  clusterId: string;
};

it.each([
  [
    'J2: all are empty, in any order',
    [at('c'), at('b'), at('a')],
    { kind: 'bootstrap', clusterId: BOOTSTRAPPED },
  ],
  [
    'J2: one has started already',
    [at('a', BOOTSTRAPPED), at('b'), at('c')],
    { kind: 'bootstrap', clusterId: BOOTSTRAPPED },
  ],
  [
    'the list names a server twice',
    [at('a'), at('b'), at('b'), at('c')],
    { kind: 'bootstrap', clusterId: BOOTSTRAPPED },
  ],
  ['J1: one is unresponsive and may have a cluster', [at('a'), at('b'), null], { kind: 'wait' }],
  ['J1: one has a cluster', [at('a'), at('b'), at('c', OTHER)], { kind: 'join', clusterId: OTHER }],
  [
    'one has a cluster and one is unresponsive',
    [at('a', OTHER), null],
    { kind: 'join', clusterId: OTHER },
  ],
  ['the others are about to bootstrap one without it', [at('a'), at('c')], { kind: 'wait' }],
  ['the list has two clusters', [at('a', BOOTSTRAPPED), at('c', OTHER)], { kind: 'wait' }],
])('the first step of server b when %s', (_, handshakes, step) => {
  expect(firstStep('b', handshakes)).toMatchObject(step);
});
