import { StoreError } from '@azimuth/common';
import { STATE_FILE_NAME } from '@azimuth/raft';
import type { LogDisk } from '@azimuth/raft';
import { decodeRecord, encodeRecord } from '@azimuth/records';
import type { MetadataStatus, SessionRequest, SessionResponse } from '@azimuth/records';

/** What a node is configured to do when its Raft log directory is empty. */
type EmptyLog = 'bootstrap' | 'rejoin' | 'join';

const STATUS_TIMEOUT_MS = 1_000;

/** A session to one peer: a `SessionClient`, except in tests. */
export interface PeerSession {
  call(body: Buffer, timeoutMs: number): Promise<Buffer>;
}

/**
 * Decides how a node with an empty Raft log directory starts: normally as set in `whenEmpty`, also
 * if no peer responds. But if it is set to bootstrap and a peer has committed entries, it may have
 * lost its disk, with its votes and acknowledged entries. It then does not vote until caught up.
 *
 * @throws StoreError ALREADY_EXISTS if the root group records an earlier log of this node. The
 *   operator must then replace the node under another name, or set `whenEmpty` to `rejoin`.
 */
export async function meaningOfEmptyLog(
  { nodeId, whenEmpty }: { readonly nodeId: string; readonly whenEmpty: EmptyLog },
  disk: Pick<LogDisk, 'list'>,
  peers: readonly PeerSession[],
): Promise<EmptyLog> {
  const isEmpty = !(await disk.list()).includes(STATE_FILE_NAME);
  if (!isEmpty || whenEmpty === 'rejoin') return whenEmpty;
  const statuses = await statusesOf(peers);
  const hadLog = statuses.some(({ metadataNodes }) =>
    metadataNodes.some((node) => node.nodeId === nodeId && node.incarnation !== null),
  );
  if (hadLog) {
    throw new StoreError('ALREADY_EXISTS', {
      reason: `the log of the metadata node ${nodeId} is lost`,
      hint: `replace the node: azimuth metadata replace ${nodeId} --with NEW_NAME …`,
    });
  }
  if (whenEmpty === 'join') return whenEmpty;
  const isKnown = statuses.some(({ groups }) => groups.some(({ commitIndex }) => commitIndex > 0));
  return isKnown ? 'rejoin' : 'bootstrap';
}

/** Fetches the peers' statuses, omitting peers that time out or return an error. */
export async function statusesOf(peers: readonly PeerSession[]): Promise<MetadataStatus[]> {
  const body = encodeRecord({ kind: 'status' } satisfies SessionRequest);
  const poll = async (peer: PeerSession): Promise<MetadataStatus[]> => {
    const response = decodeRecord(await peer.call(body, STATUS_TIMEOUT_MS)) as SessionResponse;
    return response.ok ? [response.result as MetadataStatus] : [];
  };
  return (await Promise.all(peers.map((peer) => poll(peer).catch(() => [])))).flat();
}
