import { lookUp, StoreError } from '@azimuth/common';
import { hasApplyVersion } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import { windowMsOf } from '@azimuth/s3-protocol';

import { refused } from '../command-context';
import { withoutField } from '../without-field';
import { changeConfiguration, checkConfigurations, claimOf } from './bucket-configurations';
import { requireBucketQuota } from './deleted-buckets';
import type { RootHandlers, RootState } from './root-state';
import { removeScans } from './scan-commands';

const LATER_NAMES_APPLY_VERSION = 28;
/** Former names kept, besides the first, after `undelete --as`. Each slows authorization. */
const LATER_NAMES_MAX = 8;

export const BUCKET_COMMANDS = {
  CreateBucket(state, args, context) {
    const existing = state.get('bucket', args.name);
    if (existing !== null) throw new StoreError('BUCKET_EXISTS', { owner: existing.owner });
    const { versioning, configurations } = args;
    checkConfigurations(configurations);
    const bucket: BucketRecord = {
      name: args.name,
      bucketId: args.bucketId,
      createdMs: context.nowMs,
      owner: args.owner,
      versioning,
      configurations,
      deletingSinceMs: null,
      deletionMark: 0,
      ...inheritedWindow(state, args),
    };
    requireBucketQuota(state, null, bucket, 'share');
    state.put('bucket', bucket.name, bucket);
    return bucket;
  },

  SetBucketConfiguration(state, args) {
    const bucket = requireBucket(state, args.name, args.bucketId);
    const before = bucket.configurations;
    const current = lookUp(before, args.configuration) ?? null;
    if (current === args.document) return;
    if (args.configuration === 'object-lock' && args.document === null) {
      throw refused('Object Lock cannot be turned off');
    }
    if (args.expected !== undefined && args.expected !== current) {
      throw new StoreError('PRECONDITION_FAILED', { configuration: args.configuration });
    }
    if (args.versioning !== undefined && args.versioning !== bucket.versioning) {
      throw new StoreError('PRECONDITION_FAILED', { versioning: bucket.versioning });
    }
    const configurations = changeConfiguration(before, args.configuration, args.document);
    checkConfigurations(configurations);
    const changed = { ...bucket, configurations };
    const claim = claimOf(args.configuration);
    requireBucketQuota(state, bucket, changed, claim);
    state.put('bucket', args.name, changed);
  },

  SetBucketVersioning(state, { name, bucketId, versioning, without = [] }) {
    const bucket = requireBucket(state, name, bucketId);
    if (versioning === bucket.versioning) return;
    // V-1: a bucket never becomes unversioned again.
    if (versioning === 'unversioned') throw new StoreError('INVALID_ARGUMENT', { versioning });
    const configuration = without.find((each) => Object.hasOwn(bucket.configurations, each));
    if (configuration !== undefined) throw new StoreError('PRECONDITION_FAILED', { configuration });
    state.put('bucket', name, { ...bucket, versioning });
  },

  MarkBucketDeleting(state, args, { nowMs, index }) {
    const bucket = requireBucket(state, args.name, args.bucketId);
    const isMarked = bucket.deletingSinceMs !== null;
    const isChange = args.isDeleting ? !isMarked : isMarked && bucket.deletionMark === args.mark;
    if (!isChange) return { mark: bucket.deletionMark };
    const changed: BucketRecord = args.isDeleting
      ? { ...bucket, deletingSinceMs: nowMs, deletionMark: index }
      : { ...bucket, deletingSinceMs: null };
    state.put('bucket', args.name, changed);
    return { mark: changed.deletionMark };
  },

  RemoveBucket(state, { name, bucketId, mark, isEmpty }, { nowMs }) {
    const bucket = state.get('bucket', name);
    if (bucket?.bucketId !== bucketId) return;
    if (bucket.deletingSinceMs === null || bucket.deletionMark !== mark) {
      throw refused('the mark was taken back', { mark });
    }
    state.delete('bucket', name);
    removeScans(state, bucketId);
    if (windowMsIn(state, bucket) > 0)
      state.put('deleted', bucketId, { ...bucket, deletedMs: nowMs, ...(isEmpty && { isEmpty }) });
  },

  UndeleteBucket(state, { name, bucketId }) {
    const deleted = state.get('deleted', bucketId);
    if (deleted === null) throw new StoreError('BUCKET_NOT_FOUND', { name });
    const existing = state.get('bucket', name);
    if (existing !== null) throw new StoreError('BUCKET_EXISTS', { owner: existing.owner });
    const { firstName = deleted.name, laterNames = [] } = deleted;
    const isRenamedAgain =
      ![name, firstName].includes(deleted.name) &&
      hasApplyVersion(state.settings(), LATER_NAMES_APPLY_VERSION);
    const bucket = {
      ...withoutField(deleted, 'deletedMs', 'firstName', 'isEmpty', 'isStripped'),
      ...(isRenamedAgain && { laterNames: [...laterNames, deleted.name].slice(-LATER_NAMES_MAX) }),
      name,
      deletingSinceMs: null,
    };
    state.delete('deleted', bucketId);
    state.put('bucket', name, firstName === name ? bucket : { ...bucket, firstName });
  },

  ForgetBucket(state, { bucketId }, { trustedMs }) {
    const deleted = state.get('deleted', bucketId);
    if (deleted !== null && deleted.deletedMs + windowMsIn(state, deleted) <= trustedMs)
      state.delete('deleted', bucketId);
  },

  SetRecoveryWindow(state, { name, bucketId, days }) {
    const windowDays = days ?? undefined;
    const deleted = state.get('deleted', bucketId);
    if (deleted !== null) state.put('deleted', bucketId, { ...deleted, windowDays });
    else state.put('bucket', name, { ...requireBucket(state, name, bucketId), windowDays });
  },
} satisfies Partial<RootHandlers>;

/** Returns how long a bucket's deleted data stays recoverable; 0 without a recovery window. */
export function windowMsIn(state: RootState, bucket: Pick<BucketRecord, 'windowDays'>): number {
  const documents = { get: (name: string) => state.get('document', name)?.[1] };
  return windowMsOf(bucket, { documents: () => documents, map: () => state.hardware() });
}

/**
 * Returns the longest recovery window among the owner's deleted buckets with this name. A new
 * bucket inherits it, so that recreating a bucket cannot remove this protection of deleted data.
 */
function inheritedWindow(
  state: RootState,
  { name, owner }: Pick<BucketRecord, 'name' | 'owner'>,
): Pick<BucketRecord, 'windowDays'> {
  const days = [...state.all('deleted')]
    .filter((each) => each.name === name && each.owner === owner)
    .reduce((most, { windowDays = 0 }) => Math.max(most, windowDays), 0);
  return days === 0 ? {} : { windowDays: days };
}

function requireBucket(state: RootState, name: string, bucketId: string): BucketRecord {
  const bucket = state.get('bucket', name);
  if (bucket?.bucketId !== bucketId) throw new StoreError('BUCKET_NOT_FOUND', { name });
  return bucket;
}
