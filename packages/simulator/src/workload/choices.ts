/** The random choices of clients: buckets, keys, sizes and locks. */
import type { BucketModel, BucketName } from '../model/bucket-model';
import type { Encryption, KeyModel, KeyRole, KnownVersion } from '../model/key-model';
import { UNLOCKED } from '../model/key-specification';
import type { Put, Retention } from '../model/key-specification';
import type { Client } from './client';
import type { CopySource } from './writes';

export const KIB = 1_024;
/** Body sizes at which the storage layout changes. A repeated size is picked more often. */
const BOUNDARIES_KIB = [8, 8, 8, 64, 128, 128, 256, 512, 768, 1_024];
/** Byte offsets to try around a boundary size. Encryption adds a 16-byte tag to each chunk. */
const BOUNDARY_OFFSETS = [-33, -32, -17, -16, -15, -1, 0, 0, 1];
const HOT_KEYS = 3;

/** Picks a random bucket from `names` (default: all). Passive regions are picked less often. */
export function chooseBucket(
  client: Client,
  names?: readonly BucketName[],
): BucketModel | undefined {
  const { model } = client;
  const buckets = model.regions
    .filter(({ mode }) => mode !== 'passive' || client.chance(0.2))
    .flatMap(({ region }) => model.bucketsOf(region));
  return client.pickIfAny(buckets.filter(({ name }) => names?.includes(name) ?? true));
}

/** Chooses a body size in bytes. Most are small, because large bodies cost CPU. */
function chooseSize(client: Client): number {
  const { random } = client;
  const share = random.next();
  if (share < 0.03) return random.below(2);
  if (share < 0.45) return 32 + random.below(2 * KIB);
  if (share < 0.75) return 8 * KIB + random.below(16 * KIB);
  if (share < 0.94) return 128 * KIB + random.below(32 * KIB);
  return client.pick(BOUNDARIES_KIB) * KIB + client.pick(BOUNDARY_OFFSETS);
}

/** Generates a random PUT. In an Object Lock bucket, it may set a retention or a legal hold. */
export function choosePut(client: Client, key: KeyModel, sizeBytes = chooseSize(client)): Put {
  const content = `${client.model.nextSerial()}-${sizeBytes}`;
  if (!key.bucket.hasObjectLock || key.role === 'shared')
    return { kind: 'put', content, etag: null, lock: UNLOCKED };
  const retention = client.chance(0.7) ? chooseRetention(client, key) : null;
  return {
    kind: 'put',
    content,
    etag: null,
    lock: { retention, hasLegalHold: client.chance(0.2) },
  };
}

/** Chooses a retention. COMPLIANCE is short, since the run must outlast it to delete everything. */
export function chooseRetention(client: Client, { bucket }: KeyModel): Retention {
  const { clock, canWaitHours } = client.run;
  const mode = client.pick(['GOVERNANCE', 'COMPLIANCE'] as const);
  // The final cleanup can bypass GOVERNANCE, so that retention may be long. But not in a replicated
  // bucket, where a conflict between regions can turn it into COMPLIANCE (O-25).
  const canBeBypassed = mode === 'GOVERNANCE' && bucket.mirror === undefined;
  const longSeconds = canBeBypassed ? [300, 86_400] : [canWaitHours ? 600 : 15];
  const seconds = 2 + client.random.below(client.pick([10, ...longSeconds]));
  return { mode, untilWallMs: (Math.ceil(clock.wallMs() / 1_000) + seconds) * 1_000 };
}

export function newKey(client: Client, bucket: BucketModel, role: KeyRole = 'once'): KeyModel {
  return bucket.addKey(bucket.newName(role), chooseEncryption(client, bucket));
}

function chooseEncryption(client: Client, bucket: BucketModel): Encryption {
  // Only SSE-S3 objects replicate over plain HTTP, which simulated servers use.
  if (bucket.name === 'mirrored' || client.chance(0.6)) return 'SSE-S3';
  return client.pick(['SSE-C', 'SSE-C', 'SSE-KMS', 'SSE-KMS', 'DSSE-KMS']);
}

/** Chooses one of the few keys that all clients of a bucket contend for. */
export function chooseHotKey(client: Client, bucket: BucketModel): KeyModel {
  const hot = [...bucket.liveKeys].filter((key) => key.role === 'hot' && key.takesMutations);
  return hot[client.random.below(HOT_KEYS)] ?? newKey(client, bucket, 'hot');
}

/** Chooses a key that was used before, possibly one with no versions left. */
export function chooseOldKey(client: Client, bucket: BucketModel): KeyModel | undefined {
  return client.pickIfAny([...(client.chance(0.9) ? bucket.liveKeys : bucket.keys.values())]);
}

/** Chooses a version that a client has seen, most often the latest. */
export function chooseVersion(client: Client, key: KeyModel): KnownVersion | undefined {
  const versions = [...key.known.values()];
  return client.chance(0.6) ? versions.at(-1) : client.pickIfAny(versions);
}

/** Chooses a write's precondition: an ETag for `If-Match`, or null for `If-None-Match: *`. */
export function chooseCondition(client: Client, key: KeyModel): string | null {
  return client.chance(0.3) ? null : (chooseVersion(client, key)?.etag ?? null);
}

/** Chooses a version to copy into the bucket `target`, from any bucket in the same region. */
export function chooseSource(client: Client, target: BucketModel): CopySource | undefined {
  const bucket = client.pickIfAny(client.model.bucketsOf(target.home.region));
  const key = bucket && chooseOldKey(client, bucket);
  if (key === undefined || key.mayBeUnreadable) return undefined;
  const version = chooseVersion(client, key);
  if (version?.content === undefined) return undefined;
  return { key, version: { ...version, content: version.content } };
}
