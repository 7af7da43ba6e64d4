import type { NetworkContext } from '@azimuth/common';
import type { RegionDocument } from '@azimuth/game-day';
import { Provisioner } from '@azimuth/s3-protocol';

import type { AdminSession } from './admin-session';

/** The bucket that a two-region development cluster replicates in both directions. */
export const PAIRED_BUCKET = 'mirrored';

/** Attempts to set a replication rule. Gateways reject it until they learn of its new target. */
const RULE_ATTEMPTS_MAX = 20;
const RULE_PAUSE_MS = 500;

export interface PairedRegion {
  readonly document: Pick<RegionDocument, 'name' | 'endpoint' | 'accessKey' | 'secretKey'>;
  readonly admin: AdminSession;
}

/**
 * Creates a bucket in both regions with two-way replication. Safe to repeat at every startup.
 *
 * @throws StoreError UNAVAILABLE, TIMEOUT; INVALID_ARGUMENT when a region refuses a request.
 */
export async function pairRegions(
  regions: readonly [PairedRegion, PairedRegion],
  context: NetworkContext,
): Promise<void> {
  const [one, two] = regions;
  for (const region of regions) {
    await inRegion(region, context, (store) =>
      store.createBucket(PAIRED_BUCKET, { isVersioned: true }),
    );
  }
  await connect(one, two, context);
  await connect(two, one, context);
}

function inRegion<T>(
  { document }: PairedRegion,
  context: NetworkContext,
  use: (store: Provisioner) => Promise<T>,
): Promise<T> {
  const store = new Provisioner(
    { ...document, url: document.endpoint, region: document.name },
    context,
  );
  return use(store).finally(() => store.close());
}

/** Sets up replication of the development bucket `PAIRED_BUCKET` from one region to the other. */
async function connect(
  from: PairedRegion,
  to: PairedRegion,
  context: NetworkContext,
): Promise<void> {
  const { endpoint, name: region } = to.document;
  const targets = await from.admin.call('ListReplicationTargets', { bucket: PAIRED_BUCKET });
  const target = targets.find(({ destination }) => destination === PAIRED_BUCKET);
  // The port of the other region may have changed since the last startup.
  if (target?.endpoint !== endpoint) {
    const sender = {
      name: `from-${from.document.name}`,
      path: '/replication/',
      bucket: PAIRED_BUCKET,
      actions: ['s3:*', 'kms:GenerateDataKey', 'kms:Decrypt'],
    };
    const credentials = await inRegion(to, context, (store) => store.createUser(sender));
    const route = { bucket: PAIRED_BUCKET, destination: PAIRED_BUCKET, endpoint, region };
    await from.admin.call('SetReplicationTarget', { ...route, kind: 'azimuth', ...credentials });
  }
  await inRegion(from, context, async (store) => {
    if (await store.isConfigured(PAIRED_BUCKET, 'replication')) return;
    for (let attempt = 1; ; attempt += 1) {
      try {
        await store.configure(PAIRED_BUCKET, 'replication', rulesTo(region));
        return;
      } catch (error) {
        if (attempt === RULE_ATTEMPTS_MAX) throw error;
        await context.clock.sleep(RULE_PAUSE_MS);
      }
    }
  });
}

function rulesTo(region: string): string {
  const enabled = '<Status>Enabled</Status>';
  return (
    '<ReplicationConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Role></Role>' +
    `<Rule><ID>to-${region}</ID><Priority>1</Priority>${enabled}<Filter></Filter>` +
    `<DeleteMarkerReplication>${enabled}</DeleteMarkerReplication><SourceSelectionCriteria>` +
    `<ReplicaModifications>${enabled}</ReplicaModifications></SourceSelectionCriteria>` +
    `<Destination><Bucket>arn:aws:s3:::${PAIRED_BUCKET}</Bucket></Destination></Rule>` +
    '</ReplicationConfiguration>'
  );
}
