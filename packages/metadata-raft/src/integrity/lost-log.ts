import { StoreError } from '@azimuth/common';
import { STATE_FILE_NAME } from '@azimuth/raft';
import type { LogDisk } from '@azimuth/raft';
import { decodeRecord, encodeRecord } from '@azimuth/records';
import type { MetadataStatus, SessionRequest, SessionResponse } from '@azimuth/records';

/** The meaning of an empty directory according to the settings. */
type EmptyLog = 'bootstrap' | 'rejoin' | 'join';

const STATUS_TIMEOUT_MS = 1_000;

/** A session to one peer: a `SessionClient`, except in tests. */
export interface PeerSession {
  call(body: Buffer, timeoutMs: number): Promise<Buffer>;
}

/**
 * Decides what an empty log directory means. When a node was told to bootstrap but a peer knows
 * committed entries, the cluster is not new. The disk of this node was lost or replaced, and the
 * node may have cast votes and acknowledged entries that it no longer knows. So it abstains until a
 * leader has brought it up to date (pitfall 17). When no peer responds, the setting counts.
 *
 * If `root` knows a log of this node, that log is lost. Only an operator can decide, with `rejoin`,
 * that the node keeps its name.
 *
 * @throws StoreError ALREADY_EXISTS: the node must be replaced under another name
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

/** Returns the statuses of the peers that respond in time and do not refuse. */
export async function statusesOf(peers: readonly PeerSession[]): Promise<MetadataStatus[]> {
  const body = encodeRecord({ kind: 'status' } satisfies SessionRequest);
  const poll = async (peer: PeerSession): Promise<MetadataStatus[]> => {
    const response = decodeRecord(await peer.call(body, STATUS_TIMEOUT_MS)) as SessionResponse;
    return response.ok ? [response.result as MetadataStatus] : [];
  };
  return (await Promise.all(peers.map((peer) => poll(peer).catch(() => [])))).flat();
}
