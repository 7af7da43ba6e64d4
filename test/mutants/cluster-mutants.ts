import { clusters, unit } from './mutant';
import type { Mutant } from './mutant';

const METADATA = 'packages/metadata-raft/src';
const CATALOG = 'packages/catalog/src';
const SPLITS = `${CATALOG}/index-group/splits`;
const LOCKS = 'packages/s3-protocol/src/bucket-rules/object-lock.ts';
const GARBAGE = 'packages/curator/src/garbage/collect-garbage.ts';

/** Bugs of release 1.0: each mutant reverts a fix. */
const REVERTED_FIXES: readonly Mutant[] = [
  {
    name: 'the hold-down takes out a second zone (1.0)',
    file: `${METADATA}/control/control-plan.ts`,
    find: "  return canBeSpared(map, node) ? null : 'it sends heartbeats and cannot be spared';",
    replace: '  return null;',
    by: [clusters('flapping')],
  },
  {
    name: 'the log follows every step of the clock (1.0)',
    file: `${METADATA}/cluster-clock.ts`,
    find: '    return this.#isUpgraded ? this.#steady.read() : undefined;',
    replace: '    return undefined;',
    by: [clusters('clock step')],
  },
  {
    name: 'deletes free nothing during an outage (1.0)',
    file: GARBAGE,
    find: '    partial.has(indexGroup, entry) && unreachableDisks(',
    replace: '    unreachableDisks(',
    by: [clusters('delete-during-outage', 'long')],
  },
  {
    name: 'status stays unavailable after a loss beyond the parity (1.0)',
    file: 'packages/placement/src/accepted-loss.ts',
    find: '  return slots.every((diskId) => !isDiskGone(map, diskId) || acceptedLoss.includes(diskId));',
    replace: '  return false;',
    by: [clusters('lose-beyond-parity')],
  },
];

const BACKUPS: readonly Mutant[] = [
  {
    name: 'garbage collection deletes the shards that a backup names',
    file: 'packages/curator/src/backups/backup-holds.ts',
    find: '  return mayBeOlder && unreferencedMs >= asOfMs - LEADER_SKEW_MS;',
    replace: '  return mayBeOlder && unreferencedMs < asOfMs - LEADER_SKEW_MS;',
    by: [clusters('back-up|restore', 'long')],
  },
  {
    name: 'a backup takes an old snapshot (S1)',
    file: 'packages/cluster-client/src/backup/pin-snapshots.ts',
    find: '        const indexMin = await committedIndex(context, name);',
    replace: "        const indexMin = name === 'root' ? await committedIndex(context, name) : 1;",
    by: [clusters('restore|slow disk|write-once'), unit('curator/test/backups')],
  },
  {
    name: 'a backup lacks the groups that splits have made',
    file: 'packages/cluster-client/src/backup/pin-snapshots.ts',
    find: "      for (const name of [...indexGroupsOf(map), 'root']) {",
    replace:
      "      for (const name of [...indexGroupsOf(map).slice(0, map.settings.foundedIndexGroups), 'root']) {",
    by: [clusters('restore|split')],
  },
  {
    name: 'a backup is skipped when only objects have changed',
    file: 'packages/cluster-client/src/backup/pin-snapshots.ts',
    find: '  for (const group of indexGroupsOf(view.map())) state.push(await committedIndex(context, group));',
    replace: '',
    by: [clusters('back-up|write-once')],
  },
];

const GROUP_SPLITS: readonly Mutant[] = [
  {
    name: 'a group that has split serves the keys of its other half (S2)',
    file: `${SPLITS}/owned-slots.ts`,
    find: 'split === this.split : slots.every((slot) => this.owns(slot))) return;',
    replace: 'split === this.split : true) return;',
    by: [clusters('split')],
  },
  {
    name: 'listings show the keys of the other half until the sweep (S3)',
    file: `${SPLITS}/owned-slots.ts`,
    find: '    const isSweeping = this.#last?.sweepFrom != null;',
    replace: '    const isSweeping = false;',
    by: [clusters('split|list')],
  },
  {
    name: 'the sweep deletes the blob records of its own half',
    file: `${SPLITS}/record-slots.ts`,
    find: '      return key.readUInt8(1);',
    replace: '      return 255 - key.readUInt8(1);',
    by: [clusters('split|replace-hardware')],
  },
];

const RECOVERY_EPOCHS: readonly Mutant[] = [
  {
    name: 'a recovery keeps the lost metadata nodes as members',
    file: `${CATALOG}/root-group/recover-root.ts`,
    find: "  for (const { nodeId } of state.metadataNodes()) state.delete('metadata', nodeId);",
    replace: '',
    by: [clusters('recover|restore')],
  },
  {
    name: 'a recovery does not hold deletions',
    file: `${CATALOG}/root-group/recover-root.ts`,
    find: "  state.put('document', DELETION_HOLD, [DELETION_HOLD, 'true', SYSTEM]);",
    replace: '',
    by: [clusters('recover|restore')],
  },
  {
    name: 'a second recovery reuses the epoch of the first',
    file: `${METADATA}/recover-replica.ts`,
    find: '  return epoch * TERMS_PER_RECOVERY;',
    replace: '  return Math.min(epoch, 1) * TERMS_PER_RECOVERY;',
    by: [clusters('recover|restore')],
  },
];

const ENCRYPTION: readonly Mutant[] = [
  {
    name: 'the rotation of a KMS key drops its old material',
    file: 'packages/cluster-client/src/encryption/keyring.ts',
    find: '      materials: [...key.materials, { sealed,',
    replace: '      materials: [{ sealed,',
    by: [clusters('rotate-kms-key')],
  },
  {
    name: 'a new root key wraps only the newest material of a KMS key',
    file: 'packages/admin/src/keys/rewrap-secrets.ts',
    find: "      const from = required(key.materials[version], 'material').sealed;",
    replace:
      "      const from = required(key.materials[version], 'material').sealed;\n" +
      '      if (version < key.materials.length - 1) return;',
    by: [clusters('rotate-kms-key|rotate-root-key')],
  },
  {
    name: 'two gateways that create a bucket key overwrite each other',
    file: 'packages/cluster-client/src/encryption/bucket-keys.ts',
    find: '          document,\n          expected,',
    replace: '          document,',
    by: [clusters('burst|conditions')],
  },
  {
    name: 'DSSE-KMS stores plaintext',
    file: 'packages/cluster-client/src/encryption/data-key.ts',
    find: '    return encryptedDataPath(',
    replace: '    return innerKey !== null ? stored : encryptedDataPath(',
    by: [clusters('write-once')],
  },
];

const OBJECT_LOCK: readonly Mutant[] = [
  {
    name: 'the governance bypass removes a version under a legal hold',
    file: LOCKS,
    find: '  return isHeld(version) || isBinding(',
    replace: '  return (isHeld(version) && !bypassesGovernance) || isBinding(',
    by: [clusters('^locks')],
  },
  {
    name: 'a retention can be shortened in the same mode',
    file: LOCKS,
    find: '  return wanted?.mode === old.mode && coversRetention(wanted, old, nowMs);',
    replace: '  return wanted?.mode === old.mode;',
    by: [clusters('^locks')],
  },
  {
    name: 'locks end by a clock that has jumped ahead',
    file: `${CATALOG}/index-group/index-state.ts`,
    find: '!isLocked(before, context.trustedMs,',
    replace: '!isLocked(before, context.nowMs,',
    by: [clusters('^locks|clock step'), unit('metadata-raft/test/clock-jumps')],
  },
];

const REPLICATION: readonly Mutant[] = [
  {
    name: 'the stored position passes events that are not copied yet (S1)',
    file: 'packages/replication-worker/src/copy-queue.ts',
    find: '(open.events[0]?.position ?? open.next);',
    replace: 'open.next;',
    by: [clusters('replicate|crash|power loss|partition')],
  },
  {
    name: 'a changed lock is not replicated',
    file: `${CATALOG}/index-group/commands/update-version.ts`,
    find: '...pendingAgain(copies), changed: { timeMs, region: change } };',
    replace: 'changed: { timeMs, region: change } };',
    by: [clusters('replicate-locks')],
  },
  {
    name: 'the recovery point ignores pending copies',
    file: 'packages/cluster-client/src/buckets/replication-backlog.ts',
    find: '  return isScanned ? null : Math.min(sinceMs, readMs);',
    replace: '  return isScanned ? null : readMs;',
    by: [clusters('replicate$|check-recovery-point|delay|reset')],
  },
];

/** Faults in the interaction of features. The cluster simulator is their first suite. */
export const CLUSTER_MUTANTS: readonly Mutant[] = [
  ...REVERTED_FIXES,
  ...BACKUPS,
  ...GROUP_SPLITS,
  ...RECOVERY_EPOCHS,
  ...ENCRYPTION,
  ...OBJECT_LOCK,
  ...REPLICATION,
];
