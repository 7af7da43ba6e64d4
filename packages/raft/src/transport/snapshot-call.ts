import { StoreError } from '@azimuth/common';
import type { raftService, RpcClient, SnapshotResult, SnapshotStep } from '@azimuth/rpc';

import type { NodeId } from '../core/message';
import { decodeManifest, encodeManifest } from '../snapshot/manifest-file';
import type { SnapshotAnswer, SnapshotRequest } from './transport';

/** For one step: a piece of a file, or the check and the sync of one file. */
const STEP_TIMEOUT_MS = 30_000;
const NOTHING = Buffer.alloc(0);
const NO_PIECE = { fileId: '', offset: 0, data: NOTHING };

export async function callInstallSnapshot(
  stub: RpcClient<typeof raftService>,
  { group, term, index, manifest, piece }: SnapshotRequest,
): Promise<SnapshotAnswer> {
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

/** @throws StoreError INVALID_ARGUMENT for a manifest that cannot be read */
export function decodeSnapshotRequest(from: NodeId, step: SnapshotStep): SnapshotRequest {
  const { group, term, index, fileId, offset, data } = step;
  const manifest = decodeManifest(step.manifest);
  if (step.manifest.length > 0 && manifest?.index !== index)
    throw new StoreError('INVALID_ARGUMENT', { reason: 'the manifest of the snapshot is damaged' });
  const piece = fileId === '' ? null : { fileId, offset, data };
  return { group, from, term, index, manifest, piece };
}

export function encodeSnapshotAnswer({ state, wanted }: SnapshotAnswer): SnapshotResult {
  return { state, fileId: wanted?.fileId ?? '', offset: wanted?.offset ?? 0 };
}
