import { StoreError } from '@azimuth/common';
import type { raftService, RpcClient, SnapshotResult, SnapshotStep } from '@azimuth/rpc';

import type { NodeId } from '../core/message';
import { decodeManifest, encodeManifest } from '../snapshot/manifest-file';
import type { SnapshotResponse, SnapshotRequest } from './transport';

/** Timeout of one snapshot transfer step: sending a chunk, or verifying and syncing a file. */
const STEP_TIMEOUT_MS = 30_000;
const NOTHING = Buffer.alloc(0);
const NO_PIECE = { fileId: '', offset: 0, data: NOTHING };

export async function callInstallSnapshot(
  stub: RpcClient<typeof raftService>,
  { group, term, index, manifest, piece }: SnapshotRequest,
): Promise<SnapshotResponse> {
  const encoded = manifest === null ? NOTHING : encodeManifest(manifest);
  const step = { group, term, index, manifest: encoded, ...(piece ?? NO_PIECE) };
  const { state, fileId, offset } = await stub.call('InstallSnapshot', step, {
    timeoutMs: STEP_TIMEOUT_MS,
  });
  return {
    state: state === 'receiving' || state === 'done' ? state : 'refused',
    wanted: fileId === '' ? null : { fileId, offset },
  };
}

/** Decodes a snapshot transfer step. @throws StoreError INVALID_ARGUMENT for a bad manifest */
export function decodeSnapshotRequest(from: NodeId, step: SnapshotStep): SnapshotRequest {
  const { group, term, index, fileId, offset, data } = step;
  const manifest = decodeManifest(step.manifest);
  if (step.manifest.length > 0 && manifest?.index !== index)
    throw new StoreError('INVALID_ARGUMENT', { reason: 'the manifest of the snapshot is corrupt' });
  const piece = fileId === '' ? null : { fileId, offset, data };
  return { group, from, term, index, manifest, piece };
}

export function encodeSnapshotResponse({ state, wanted }: SnapshotResponse): SnapshotResult {
  return { state, fileId: wanted?.fileId ?? '', offset: wanted?.offset ?? 0 };
}
