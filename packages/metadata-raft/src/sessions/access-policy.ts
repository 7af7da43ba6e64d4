import { StoreError } from '@azimuth/common';
import {
  BACKUP_DOCUMENT,
  DETAILED_CONSUMER,
  IMPORT_LEASE,
  PAUSED_JOB,
  PENDING_WINDOW,
  RECOVERY,
  RECOVERY_WINDOW,
  REPORTS_LEASE,
  REVOCATION,
} from '@azimuth/records';
import type { Command, IndexCommandName, RootCommandName, SessionRequest } from '@azimuth/records';
import type { PeerIdentity, Role } from '@azimuth/rpc';

/** The commands that a role may propose. A role without an entry may propose all of them. */
const ALLOWED: Partial<Record<Role, ReadonlySet<string>>> = {
  storage: new Set<RootCommandName>(['RegisterNode']),
  gateway: new Set<RootCommandName | IndexCommandName>([
    'CreateBucket',
    'SetBucketConfiguration',
    'SetBucketVersioning',
    'CommitIdentities',
    'MarkBucketDeleting',
    'RemoveBucket',
    'CommitVersion',
    'DeleteVersion',
    'UpdateVersion',
    'SetEncryption',
    'SetDocument',
    'ReserveRoom',
    'AcquireLease',
    'SetEventConsumer',
    'AdvanceEventConsumer',
    'RestoreVersion',
    'NoteAccess',
    'CreateUpload',
    'CommitPart',
    'CompleteUpload',
    'AbortUpload',
    'FenceBucket',
    'OpenImport',
    'FollowSource',
    'ReportImportedKey',
    'ReportMissingShards',
  ]),
  replication: new Set<RootCommandName | IndexCommandName>([
    'AcquireLease',
    'BeginBucketScan',
    'SetDocument',
    'SetEventConsumer',
    'AdvanceEventConsumer',
    'UpdateVersion',
  ]),
};

/** The roles that may propose each restricted command. `[]`: only the Raft leader itself. */
const PROPOSERS: ReadonlyMap<string, readonly Role[]> = new Map<
  RootCommandName | IndexCommandName,
  Role[]
>([
  ['Reseal', ['admin']],
  ['AcceptClock', ['admin']],
  ['SetErasureProfile', ['admin']],
  ['SetRecoveryWindow', ['admin']],
  ['RequestRecoveryWindow', ['admin']],
  ['PurgeVersions', ['admin']],
  ['MarkBlobsLost', ['admin']],
  ['AcceptGroupLoss', ['admin']],
  ['CommitIdentities', ['gateway', 'admin']],
  ['RegisterMetadataNode', ['metadata']],
  ['ChangeMetadataNodes', []],
  ['WantIndexGroups', []],
  ['RecordSplit', []],
  ['SplitGroup', ['metadata']],
  ['SweepGroup', []],
]);

/** The kinds of cluster-wide JSON records that only operators may write. */
const OPERATOR_DOCUMENTS = [PAUSED_JOB, RECOVERY, RECOVERY_WINDOW, PENDING_WINDOW, REVOCATION];

/** The node roles that may read IAM records, such as users and access keys. */
const READS_IDENTITIES: readonly Role[] = ['gateway', 'replication', 'admin'];

/** The requests that only some roles may send. */
const CALLERS: Partial<Record<SessionRequest['kind'], readonly Role[]>> = {
  lead: ['metadata'],
  members: ['metadata'],
  // A forged handshake (`greet`) could convince a node that its data is stale, and so stop it.
  greet: ['metadata', 'admin'],
  intent: ['admin'],
  skip: ['admin'],
  // A snapshot has all records in plaintext. Only these roles take backups.
  snapshot: ['curator', 'admin'],
};

/**
 * Checks whether the peer may send this request. A storage node may act only for the node that its
 * certificate names.
 *
 * @throws StoreError PERMISSION_DENIED
 */
export function checkAccess(request: SessionRequest, peer: PeerIdentity): void {
  if (CALLERS[request.kind]?.includes(peer.role) === false) {
    throw new StoreError('PERMISSION_DENIED', { request: request.kind, role: peer.role });
  }
  if (request.kind === 'heartbeat') {
    const isSelf = peer.role === 'storage' && request.heartbeat.nodeId === peer.nodeId;
    if (!isSelf) throw new StoreError('PERMISSION_DENIED', { request: 'heartbeat' });
  } else if (request.kind === 'propose') {
    checkCommandAccess(request.command.name, request.command.args, peer);
    checkScope(request.command, peer);
  } else if (request.kind === 'watch') {
    if (request.withIdentities && !READS_IDENTITIES.includes(peer.role)) {
      throw new StoreError('PERMISSION_DENIED', { request: 'identities', role: peer.role });
    }
  } else if (peer.role === 'storage' && (request.kind === 'query' || request.kind === 'witness')) {
    throw new StoreError('PERMISSION_DENIED', { request: request.kind });
  }
}

/** Rejects a gateway's command on a lease or event consumer of another service. */
function checkGatewayScope(command: string, args: unknown): void {
  const { name, consumer } = (args ?? {}) as { name?: unknown; consumer?: unknown };
  const isOthers =
    command === 'AcquireLease'
      ? String(name).split('/')[0] !== REPORTS_LEASE && name !== IMPORT_LEASE
      : command.endsWith('EventConsumer') && !String(consumer).startsWith(DETAILED_CONSUMER);
  if (isOthers) throw new StoreError('PERMISSION_DENIED', { command, role: 'gateway' });
}

/** Rejects a command if the caller's role may not change the particular record that it names. */
function checkScope({ name: command, args }: Command, { role, nodeId }: PeerIdentity): void {
  if (role === 'gateway') checkGatewayScope(command, args);
  if (command !== 'SetDocument') return;
  const name = String((args as { name?: unknown } | undefined)?.name);
  if (role === 'gateway' && name.startsWith(`${BACKUP_DOCUMENT}/`))
    throw new StoreError('PERMISSION_DENIED', { command, role });
  // A replication worker may write only its own report of the root encryption keys it holds.
  const isAllowed =
    role === 'replication'
      ? name === `root-key-report/${role}/${nodeId}`
      : role === 'admin' || !OPERATOR_DOCUMENTS.some((kind) => name.startsWith(`${kind}/`));
  if (!isAllowed) throw new StoreError('PERMISSION_DENIED', { command, role });
}

function checkCommandAccess(name: string, args: unknown, peer: PeerIdentity): void {
  const isRefused =
    ALLOWED[peer.role]?.has(name) === false ||
    PROPOSERS.get(name)?.includes(peer.role) === false ||
    (name === 'RegisterMetadataNode' && (args as { nodeId?: string }).nodeId !== peer.nodeId);
  if (isRefused) throw new StoreError('PERMISSION_DENIED', { command: name, role: peer.role });
  if (name !== 'RegisterNode') return;
  const { node } = args as { node?: { nodeId?: string; zone?: string } };
  if (peer.role === 'storage' && (node?.nodeId !== peer.nodeId || node.zone !== peer.zone)) {
    throw new StoreError('PERMISSION_DENIED', { command: name, nodeId: peer.nodeId });
  }
}
