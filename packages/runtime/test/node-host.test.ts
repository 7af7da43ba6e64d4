import { testNodeHost } from '@azimuth/testkit';

import { tlsOfNode } from '../src/node-host';

it('refuses a node that gets its identity neither from its host nor from files', () => {
  expect(() => tlsOfNode({ addressMap: {} }, testNodeHost())).toThrow(/tlsDirectory/);
});
