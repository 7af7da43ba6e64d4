import { StoreError } from '@azimuth/common';
import { encodeRecord } from '@azimuth/records';
import type { IdentityEntry, RootCommands } from '@azimuth/records';

import type { CommandContext } from '../command-context';
import { identityCharge, SYSTEM } from './root-quotas';
import type { RootState } from './root-state';

type Args = RootCommands['CommitIdentities']['args'];
type Result = RootCommands['CommitIdentities']['result'];

const IDENTITY_BYTES_MAX = 256 * 1024;

/**
 * Changes identities atomically, unless an affected account changed after `args.expectedRevision`.
 * Changes in other accounts do not count, or a busy account could starve the others.
 *
 * @throws StoreError PRECONDITION_FAILED with `detail.revision`; INVALID_ARGUMENT when a limit is
 *   exceeded
 */
export function commitIdentities(state: RootState, args: Args, { index }: CommandContext): Result {
  const { identityRevision: revision } = state.counters;
  // When one command changes a name twice, the last change wins.
  const changes = new Map(args.changes.map((change) => [`${change.kind}/${change.name}`, change]));
  const before = [...changes.keys()].flatMap((name) => state.get('identity', name) ?? []);
  const after = [...changes.values()].flatMap(({ kind, name, record }) =>
    record === null ? [] : [{ kind, name, record }],
  );
  const accounts = new Set([...before, ...after].flatMap(accountsOf));
  const seen = args.expectedRevision;
  const isOvertaken =
    accounts.size === 0
      ? seen < revision
      : [...accounts].some((account) => (state.get('revision', account) ?? 0) > seen);
  if (isOvertaken || seen > revision) throw new StoreError('PRECONDITION_FAILED', { revision });
  if (changes.size === 0) return { revision };
  after.forEach(checkSize);
  const claim = after.every(isOfOperator) ? 'reserve' : 'share';
  state.quotas.require(before.map(identityCharge), after.map(identityCharge), claim);
  for (const [name, { kind, name: entryName, record }] of changes) {
    if (record === null) state.delete('identity', name);
    else state.put('identity', name, { kind, name: entryName, record });
  }
  for (const account of accounts) state.put('revision', account, index);
  state.counters.identityRevision = index;
  return { revision: index };
}

/** Replaces secrets with their re-encrypted form. Sizes are unchanged, so no quota applies. */
export function reencryptSecrets(
  state: RootState,
  { secrets }: RootCommands['Reseal']['args'],
  { index }: CommandContext,
): void {
  for (const { kind, name, from, to } of secrets) {
    if (kind === 'document') {
      const [, text, account = SYSTEM] = state.get(kind, name) ?? [];
      if (text?.includes(from) === true)
        state.put(kind, name, [name, text.replace(from, to), account]);
      continue;
    }
    const entry = state.get(kind, name);
    if (entry === null || !('sealedSecretKey' in entry.record)) continue;
    if (entry.record.sealedSecretKey !== from) continue;
    state.put(kind, name, { ...entry, record: { ...entry.record, sealedSecretKey: to } });
    // Bump the revision, so that a concurrent compare-and-swap cannot undo this re-encryption.
    for (const account of accountsOf(entry)) state.put('revision', account, index);
    state.counters.identityRevision = index;
  }
}

/**
 * Returns the accounts whose IAM revision a change to this record must bump. `SYSTEM` stands for
 * cluster-wide data. An account record bumps it too, as its email must be unique in the cluster.
 */
function accountsOf({ kind, record }: IdentityEntry): readonly string[] {
  if (!('accountId' in record)) return [SYSTEM];
  return kind === 'account' ? [record.accountId, SYSTEM] : [record.accountId];
}

function isOfOperator({ kind, record }: IdentityEntry): boolean {
  return (
    kind === 'account' || kind === 'token-key' || ('isDeclared' in record && record.isDeclared)
  );
}

function checkSize(entry: IdentityEntry): void {
  const sizeBytes = encodeRecord(entry).length;
  if (sizeBytes <= IDENTITY_BYTES_MAX) return;
  throw new StoreError('INVALID_ARGUMENT', { limit: 'identity size', kind: entry.kind, sizeBytes });
}
