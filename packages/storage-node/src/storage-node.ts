import { isIPv6 } from 'node:net';

import type { MetadataClient } from '@azimuth/cluster-client';
import { listenHostOf, startService } from '@azimuth/common';
import { startRpcServer } from '@azimuth/rpc';

import type { DiskGroup, DiskWiring } from './disk-group';
import { surveyDisks } from './disk/survey-disks';
import { followIncarnation, NodeMembership } from './node-membership';
import { BulkSessions, newSessionSecret } from './server/bulk-sessions';
import { storageRegistration } from './server/storage-service';
import type { StorageConfig, SurveyedDisks } from './storage-config';

export interface StorageNodeWiring extends Omit<DiskWiring, 'secret'> {
  readonly metadata: Pick<MetadataClient, 'root' | 'heartbeat'>;
}

export type OpenDisks<Group extends DiskGroup = DiskGroup> = (
  settings: StorageConfig,
  wiring: DiskWiring,
) => Promise<Group>;

/**
 * Opens the disks, serves the control port, and reports to the root leader. The cluster sees one
 * node, however many processes hold its disks.
 *
 * @throws StoreError for a disk that is named twice, and see `openDiskGroup`
 */
export function startStorageNode<Group extends DiskGroup>(
  settings: StorageConfig,
  wiring: StorageNodeWiring,
  openDisks: OpenDisks<Group>,
) {
  const { nodeHost, random, logger } = wiring;
  const newIncarnation = (): string => random.bytes(8).toString('hex');
  let membership: NodeMembership | null = null;
  return startService(async (onClose) => {
    const { found, unread, sharers } = await surveyDisks(settings.diskPaths, wiring);
    const usedDiskPaths = [
      ...new Set([...settings.usedDiskPaths, ...found.keys(), ...unread.keys()]),
    ];
    const secret = newSessionSecret(newIncarnation(), random);
    const surveyed: SurveyedDisks = {
      diskPaths: settings.diskPaths,
      usedDiskPaths,
      diskSharers: Object.fromEntries(sharers),
    };
    const group = await openDisks({ ...settings, ...surveyed }, { ...wiring, secret });
    const incarnation = followIncarnation(secret.generation, () => group.disks(), newIncarnation);
    onClose(() => group.close());
    const control = storageRegistration({
      calls: group.calls,
      sessions: new BulkSessions(secret, wiring.process.machineClock, random),
      incarnation,
      seen: nodeHost.local.seen,
    });
    const address = { host: listenHostOf(settings), port: settings.rpcPort };
    const rpc = await startRpcServer({ ...settings, ...wiring, ...address }, [control]);
    onClose(() => rpc.close());
    const whyNotReady = (): string | null =>
      membership?.isRegistered === true ? group.whyNotReady() : 'the leader of root to register it';
    const admin = await nodeHost.serveAdmin({ registry: group.registry, whyNotReady }, settings);
    onClose(() => admin.close());
    const { nodeId, zone, host } = settings;
    // Peers cannot use an IPv6 address of a node that listens on IPv4 only.
    const ip = isIPv6(settings.ip ?? '') && !isIPv6(address.host) ? undefined : settings.ip;
    const ports = { bulkPort: group.bulkPort, rpcPort: rpc.port, adminPort: admin.port };
    const started = new NodeMembership({
      ...wiring,
      node: { nodeId, zone, host, ...ports, ...(ip !== undefined && { ip }) },
      incarnation,
      disks: () => group.disks(),
      settings,
    });
    membership = started;
    started.start();
    onClose(() => started.stop());
    logger.info(
      { ...ports, incarnation: incarnation(), disks: group.disks().length },
      'storage node started',
    );
    /** Prepares `close`: sends new requests elsewhere, and lets uploads end. Never rejects. */
    const drain = async (): Promise<void> => {
      await started.leave();
      await group.drain();
    };
    return { ...ports, incarnation, group, drain };
  });
}
