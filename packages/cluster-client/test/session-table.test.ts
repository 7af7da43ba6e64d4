import { VirtualClock } from '@azimuth/testkit';

import { SessionTable } from '../src/metadata/session-table';

describe('the sessions to the metadata nodes', () => {
  it('do not follow a leader whose response arrived after it had left', () => {
    const open = () => ({ call: () => Promise.resolve(Buffer.alloc(0)), close: () => undefined });
    const sessions = new Map(['a', 'b'].map((nodeId) => [nodeId, open()]));
    const table = new SessionTable(sessions, open, new VirtualClock());
    const address = { nodeId: 'b', zone: 'b', host: 'b', port: 1 };
    table.follow([{ ...address, incarnation: '1', state: 'voter', mayLead: true }]);
    table.leaders.set('index-0', 'a');
    expect(table.leaders.choose('index-0', new Set(), () => table.hostsOf('index-0'))).toBe('b');
  });
});
