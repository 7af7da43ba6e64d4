import type { SessionRequest } from '@azimuth/records';
import type { PeerIdentity, Role } from '@azimuth/rpc';

import { commandOf, START_MS } from '../../catalog/test/index-fixture';
import { checkAccess } from '../src/sessions/access-policy';

const ROLES: readonly Role[] = [
  'gateway',
  'curator',
  'replication',
  'storage',
  'metadata',
  'admin',
];

function peerOf(role: Role): PeerIdentity {
  return { clusterId: 'c', zone: 'a', nodeId: `${role}-1`, role };
}

function allowedRoles(request: SessionRequest): Role[] {
  return ROLES.filter((role) => {
    try {
      checkAccess(request, peerOf(role));
      return true;
    } catch (error) {
      expect(error).toMatchObject({ code: 'PERMISSION_DENIED' });
      return false;
    }
  });
}

function propose(name: string, args: unknown = {}): SessionRequest {
  return { kind: 'propose', group: 'root', command: commandOf(name, args, START_MS) };
}

describe('access of peers', () => {
  it('identities are told only to roles that decide on access or reseal them', () => {
    const watch = { kind: 'watch', since: 0, waitMs: 0 } as const;
    expect(allowedRoles({ ...watch, withIdentities: true })).toEqual([
      'gateway',
      'replication',
      'admin',
    ]);
    expect(allowedRoles({ ...watch, withIdentities: false })).toEqual(ROLES);
    expect(allowedRoles(propose('CommitIdentities'))).toEqual(['gateway', 'admin']);
  });

  it.each(['SetBucketConfiguration', 'CreateBucket', 'UpdateVersion', 'CommitVersion'])(
    'a storage node may not propose %s; a gateway may',
    (name) => {
      const allowed = allowedRoles(propose(name));
      expect(allowed).toContain('gateway');
      expect(allowed).not.toContain('storage');
    },
  );

  it('a replication worker marks versions as copied, and writes no versions', () => {
    const may = (name: string): boolean => allowedRoles(propose(name)).includes('replication');
    expect(['UpdateVersion', 'AcquireLease', 'AdvanceEventConsumer'].map(may)).not.toContain(false);
    expect(['CommitVersion', 'DeleteVersion', 'SetBucketConfiguration'].map(may)).not.toContain(
      true,
    );
  });

  it('a gateway may help with the reports, but not with the work of other roles', () => {
    const may = (name: string) =>
      allowedRoles(propose('AcquireLease', { name })).includes('gateway');
    expect(['reports/a', 'curator/a', 'replication/a'].map(may)).toEqual([true, false, false]);
  });

  it.each(['RemoveGroup', 'AcquireLease', 'AdvanceEventConsumer', 'SetDiskState', 'ReplaceBlob'])(
    'a gateway may not propose %s',
    (name) => expect(allowedRoles(propose(name))).not.toContain('gateway'),
  );

  it('only an operator pauses a job', () => {
    expect(allowedRoles(propose('SetDocument', { name: 'paused-job/repair' }))).toEqual(['admin']);
  });

  it('a storage node speaks for itself alone, and reads nothing', () => {
    const self = { nodeId: 'storage-1', zone: 'a' };
    const register = (node: object): SessionRequest => propose('RegisterNode', { node });
    expect(allowedRoles(register(self))).toContain('storage');
    expect(allowedRoles(register({ ...self, nodeId: 'storage-2' }))).not.toContain('storage');
    expect(allowedRoles(register({ ...self, zone: 'b' }))).not.toContain('storage');
    const heartbeat = { nodeId: 'storage-1', incarnation: 'i', disks: [] };
    expect(allowedRoles({ kind: 'heartbeat', heartbeat })).toEqual(['storage']);
    const query: SessionRequest = { kind: 'query', group: 'root', name: 'GetBucket', args: {} };
    expect(allowedRoles(query)).toEqual(ROLES.filter((role) => role !== 'storage'));
  });
});
