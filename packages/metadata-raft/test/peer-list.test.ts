import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemFiles } from '@azimuth/common';
import type { MetadataNodeEntry } from '@azimuth/records';

import { PeerList } from '../src/membership/peer-list';

const peer = (nodeId: string, port: number) => ({ nodeId, host: '127.0.0.1', port });
const entry = (nodeId: string, port: number): MetadataNodeEntry =>
  peer(nodeId, port) as unknown as MetadataNodeEntry;

describe('where the other metadata nodes are', () => {
  let directory: string;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'azimuth-peers-'));
  });

  afterEach(() => {
    rmSync(directory, { recursive: true });
  });

  it('is in the settings when all nodes have started at other addresses than root knows', () => {
    const before = new PeerList(systemFiles, directory, [peer('a', 1), peer('b', 2)]);
    before.follow([entry('a', 1), entry('b', 2), entry('c', 3)], 5, false);

    const after = new PeerList(systemFiles, directory, [peer('a', 11), peer('b', 12)]);
    expect(after.peers).toContainEqual(peer('a', 11));
    after.follow([entry('a', 1), entry('b', 2), entry('c', 3)], 5, false);
    // The file knows c, of which the settings have never heard.
    expect(after.peers).toEqual([peer('a', 11), peer('b', 12), peer('c', 3)]);
    after.follow([entry('a', 11), entry('b', 2), entry('c', 3)], 6, false);
    expect(after.peers).toEqual([peer('a', 11), peer('b', 12), peer('c', 3)]);
  });

  it('keeps the voters of the own log when a peer names other nodes', () => {
    const peerList = new PeerList(systemFiles, directory, [
      peer('b', 2),
      peer('c', 3),
      peer('gone', 4),
    ]);
    peerList.learn([entry('a', 1)], 5, ['b', 'c']);
    expect(peerList.peers).toEqual([peer('b', 2), peer('c', 3), peer('a', 1)]);
  });

  it('is in the settings while root replays the addresses of earlier startups', () => {
    const peerList = new PeerList(systemFiles, directory, [peer('a', 31), peer('b', 32)]);
    for (const start of [1, 2]) {
      peerList.follow([entry('a', 10 * start + 1), entry('b', 2)], 10 * start, true);
      peerList.follow(
        [entry('a', 10 * start + 1), entry('b', 10 * start + 2)],
        10 * start + 1,
        true,
      );
      expect(peerList.peers).toEqual([peer('a', 31), peer('b', 32)]);
    }
    // The new leader is the first to report its new address.
    peerList.follow([entry('a', 31), entry('b', 22)], 30, false);
    expect(peerList.peers).toEqual([peer('a', 31), peer('b', 32)]);
    peerList.follow([entry('a', 31), entry('b', 42)], 31, false);
    expect(peerList.peers).toEqual([peer('a', 31), peer('b', 42)]);
  });

  it('is where root says once that changes', () => {
    const peerList = new PeerList(systemFiles, directory, [peer('a', 1), peer('b', 2)]);
    peerList.follow([entry('a', 1), entry('b', 2)], 5, false);
    expect(peerList.follow([entry('a', 7), entry('b', 2)], 6, false)).toBe(true);
    expect(peerList.peers).toEqual([peer('a', 7), peer('b', 2)]);
    expect(peerList.follow([entry('a', 7), entry('b', 2)], 6, false)).toBe(false);
  });

  it('is not where an old snapshot of root says, with nodes that have been replaced since', () => {
    const open = () =>
      new PeerList(systemFiles, directory, [peer('a', 1), peer('b', 2), peer('c', 3)]);
    const namesOf = (peerList: PeerList) => peerList.peers.map(({ nodeId }) => nodeId).sort();
    const before = open();
    expect(before.follow([entry('a', 1), entry('d', 4), entry('e', 5)], 90, false)).toBe(true);

    // The power was cut: root goes through its history again from its snapshot on.
    const after = open();
    expect(after.isAheadOf(10)).toBe(true);
    expect(after.follow([entry('a', 1), entry('b', 2), entry('c', 3)], 10, false)).toBe(false);
    expect(after.follow([entry('a', 1), entry('c', 3), entry('d', 4)], 50, false)).toBe(false);
    for (const peerList of [after, open()])
      expect(namesOf(peerList)).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect(after.follow([entry('a', 1), entry('d', 4), entry('e', 5)], 90, false)).toBe(true);
    expect(namesOf(after)).toEqual(['a', 'd', 'e']);
    expect(after.follow([entry('a', 1), entry('d', 4), entry('f', 6)], 91, false)).toBe(true);
  });

  it.each(['', '[]', '{}'])('falls back to the settings when the file holds %j', (text) => {
    writeFileSync(join(directory, 'peers.json'), text);
    expect(new PeerList(systemFiles, directory, [peer('a', 1)]).peers).toEqual([peer('a', 1)]);
  });
});
