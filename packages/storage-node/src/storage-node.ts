import type { MetadataClient } from '@azimuth/clients';
import { listenHostOf, startService } from '@azimuth/common';
import { startRpcServer } from '@azimuth/rpc';

import type { DiskGroup, DiskWiring } from './disk-group';
import { requireDistinctDisks } from './disk/distinct-disks';
import { NodeMembership } from './node-membership';
import { BulkSessions, newSessionSecret } from './server/bulk-sessions';
import { storageRegistration } from './server/storage-service';
import type { StorageConfig } from './storage-config';

export interface StorageNodeWiring extends Omit<DiskWiring, 'secret'> {
  readonly metadata: Pick<MetadataClient, 'root' | 'heartbeat'>;
}

/** @param onReopened to be called when some of the disks have been opened again */
export type OpenDisks<Group extends DiskGroup = DiskGroup> = (
  settings: StorageConfig,
  wiring: DiskWiring,
  onReopened: () => void,
) => Promise<Group>;

/**
 * Opens the disks, serves the control port, and reports to the root leader. The cluster sees one
 * node, however many processes hold its disks.
 *
 * @throws StoreError if any disk is named twice or cannot be opened. If the node started without
 *   one of its disks, the cluster would rebuild all shards of that disk.
 */
export function startStorageNode<Group extends DiskGroup>(
  settings: StorageConfig,
  wiring: StorageNodeWiring,
  openDisks: OpenDisks<Group>,
) {
  const { nodeHost, clock, random, logger } = wiring;
  const newIncarnation = (): string => random.bytes(8).toString('hex');
  let incarnation = newIncarnation();
  let membership: NodeMembership | null = null;
  /** A new incarnation makes the curator compare the disks with the metadata, as after a start. */
  const onReopened = (): void => {
    incarnation = newIncarnation();
    membership?.registerAgain(incarnation);
  };
  return startService(async (onClose) => {
    await requireDistinctDisks(settings.diskPaths);
    const secret = newSessionSecret(incarnation, random);
    const group = await openDisks(settings, { ...wiring, secret }, onReopened);
    onClose(() => group.close());
    const control = storageRegistration({
      calls: group.calls,
      sessions: new BulkSessions(secret, clock, random),
      incarnation: () => incarnation,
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
    const ports = { bulkPort: group.bulkPort, rpcPort: rpc.port, adminPort: admin.port };
    const started = new NodeMembership({
      ...wiring,
      node: { nodeId, zone, host, ...ports, incarnation },
      stores: group.disks.map(({ store }) => store),
      pools: group.disks.map(({ path }) => settings.diskPools[path]),
    });
    membership = started;
    started.start();
    onClose(() => started.stop());
    logger.info({ ...ports, incarnation, disks: group.disks.length }, 'storage node started');
    /** Prepares `close`: sends new requests elsewhere, and lets uploads end. Never rejects. */
    const drain = async (): Promise<void> => {
      await started.leave();
      await group.drain();
    };
    return { ...ports, incarnation, group, drain };
  });
}
