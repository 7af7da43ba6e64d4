import {
  DeleteObjectCommand,
  GetObjectCommand,
  PutBucketEncryptionCommand,
  PutObjectCommand,
  PutObjectTaggingCommand,
} from '@aws-sdk/client-s3';
import type { PutObjectCommandInput } from '@aws-sdk/client-s3';
import { FairSemaphore, required, encryptText, systemClock, systemNetwork } from '@azimuth/common';
import type { VersionHead } from '@azimuth/records';
import { requestedCopies, targetSecretPurpose } from '@azimuth/s3-protocol';
import type { RequestedCopies } from '@azimuth/s3-protocol';
import { TEST_ROOT_KEY } from '@azimuth/testkit';

import { CopyRepair } from '../../admin/src/regions/repair-copies';
import { verifyCopies } from '../../admin/src/regions/verify-copies';
import { CopyQueue } from '../src/copy-queue';
import { copyVersion } from '../src/copy-version';
import type { CopyContext } from '../src/copy-version';
import { DestinationError } from '../src/destination/destination';
import type { Destination } from '../src/destination/destination';
import { openDestination } from '../src/destination/open-destination';
import type { DestinationAddress } from '../src/destination/remote-bucket';
import { BUCKET, Region } from './destination/region';

const GROUP = 'index-0';
const RULE = {
  id: 'all',
  isEnabled: true,
  priority: 1,
  prefix: '',
  tags: {},
  copiesDeleteMarkers: true,
  destination: { bucket: BUCKET },
};

/** The fault injected into a destination write. With `lost-response` it still takes effect. */
export type Fault = 'none' | 'refused' | 'busy' | 'lost-response';

/**
 * Two gateways, of which the second is a plain S3 target. The test steps a replication worker's
 * queue and copies by hand.
 */
export class PlainTarget {
  readonly here: Region;
  there: Region;
  fault: (head: VersionHead) => Fault = () => 'none';
  readonly #bucketId: string;
  #address: DestinationAddress;
  #destination: Destination;
  #queue = new CopyQueue(Infinity);
  #position = 0;

  private constructor(here: Region, there: Region, bucketId: string, address: DestinationAddress) {
    this.here = here;
    this.there = there;
    this.#bucketId = bucketId;
    this.#address = address;
    this.#destination = openDestination(address, { network: systemNetwork, clock: systemClock });
  }

  static async start(kind: 'azimuth' | 's3' = 's3'): Promise<PlainTarget> {
    const [here, there] = [await Region.start(), await Region.start()];
    const { metadata } = here.gateway;
    const { bucketId } = required(await metadata.view.bucket(BUCKET), 'bucket');
    const consumer = { bucketId, consumer: `replication:${BUCKET}`, isActive: true };
    await metadata.index(GROUP, 'SetEventConsumer', consumer);
    return new PlainTarget(here, there, bucketId, await there.target(kind));
  }

  async close(): Promise<void> {
    this.#destination.close();
    await Promise.all([this.here.close(), this.there.close()]);
  }

  /** Replaces the destination with an empty bucket. */
  async loseDestination(): Promise<void> {
    this.#destination.close();
    await this.there.close();
    this.there = await Region.start();
    this.#address = await this.there.target(this.#address.target.kind);
    this.#destination = openDestination(this.#address, {
      network: systemNetwork,
      clock: systemClock,
    });
  }

  /** `azimuth replication verify --repair`. Returns the verdicts. */
  async repair(): Promise<readonly string[]> {
    const { metadata } = this.here.gateway;
    const { target, secretKey } = this.#address;
    const purpose = targetSecretPurpose(this.#bucketId, BUCKET);
    const sealedSecretKey = encryptText(TEST_ROOT_KEY, purpose, secretKey);
    const targets = JSON.stringify({ [BUCKET]: { ...target, sealedSecretKey } });
    const stored = required(await metadata.view.bucket(BUCKET), 'bucket');
    const configurations = { ...stored.configurations, 'replication-targets': targets };
    const bucket = { ...stored, configurations };
    const map = metadata.view.map();
    const named = { ...map, settings: { ...map.settings, region: 'one' } };
    const view = { ...metadata.view, map: () => named };
    const cluster = { metadata, view, rootKey: TEST_ROOT_KEY, clock: systemClock };
    const repair = new CopyRepair(cluster, bucket, BUCKET);
    const verdicts: string[] = [];
    for await (const found of verifyCopies(
      { ...cluster, network: systemNetwork },
      bucket,
      BUCKET,
    )) {
      verdicts.push(found.verdict);
      await repair.add(found);
    }
    await repair.finish();
    return verdicts;
  }

  async setRule(isEnabled: boolean, more: object = {}): Promise<void> {
    await this.here.gateway.metadata.root('SetBucketConfiguration', {
      name: BUCKET,
      bucketId: this.#bucketId,
      configuration: 'replication',
      document: JSON.stringify({ role: '', rules: [{ ...RULE, isEnabled, ...more }] }),
    });
  }

  async put(Key: string, Body: string, more: Partial<PutObjectCommandInput> = {}): Promise<void> {
    await this.here.s3.send(new PutObjectCommand({ Bucket: BUCKET, Key, Body, ...more }));
  }

  async tag({ key, versionId }: VersionHead, Value: string): Promise<void> {
    const at = { Bucket: BUCKET, Key: key, VersionId: versionId };
    const Tagging = { TagSet: [{ Key: 'tag', Value }] };
    await this.here.s3.send(new PutObjectTaggingCommand({ ...at, Tagging }));
  }

  /** From now on the destination makes ETags of its own (E-5). */
  async encryptThere(): Promise<void> {
    const Rules = [{ ApplyServerSideEncryptionByDefault: { SSEAlgorithm: 'aws:kms' as const } }];
    const input = { Bucket: BUCKET, ServerSideEncryptionConfiguration: { Rules } };
    await this.there.s3.send(new PutBucketEncryptionCommand(input));
  }

  /** Removes a version at the destination, as restoring an old backup would. */
  async loseCopy({ key, versionId }: VersionHead): Promise<void> {
    const at = { Bucket: BUCKET, Key: key, VersionId: versionId };
    await this.there.s3.send(new DeleteObjectCommand(at));
  }

  async remove(Key: string, VersionId?: string): Promise<void> {
    await this.here.s3.send(new DeleteObjectCommand({ Bucket: BUCKET, Key, VersionId }));
  }

  /** All versions, the newest of each key first. */
  async heads({ gateway: { metadata } } = this.here): Promise<readonly VersionHead[]> {
    const { bucketId } = required(await metadata.view.bucket(BUCKET), 'bucket');
    const query = { bucketId, prefix: '', delimiter: '', after: null, limit: 1_000 };
    const page = await metadata.queryIndex(GROUP, 'ListVersions', { ...query, withHeads: true });
    return page.entries.map(({ head }) => head!);
  }

  /** Requeues the copies with this status, as the scans do. Without a status, it backfills. */
  async request(status?: 'FAILED'): Promise<void> {
    const bucket = required(await this.here.gateway.metadata.view.bucket(BUCKET), 'bucket');
    for (const head of [...(await this.heads())].reverse()) {
      if (head.replication?.[BUCKET]?.status === status) {
        await this.#request(head, requestedCopies(bucket, head));
      }
    }
  }

  async #request(head: VersionHead, { replication: states }: RequestedCopies): Promise<void> {
    if (states === undefined) return;
    const { key, versionId } = head;
    const args = { bucketId: this.#bucketId, key, versionId };
    const update = { ...args, replication: { states, changedMs: 0 } };
    await this.here.gateway.metadata.index(GROUP, 'UpdateVersion', update);
  }

  /** Simulates a restart, after which replication resumes at the first unhandled event. */
  restartWorker(): void {
    this.#position = this.#queue.position(GROUP) ?? this.#position;
    this.#queue = new CopyQueue(Infinity);
  }

  /** Tries the next copy. False when there is none. */
  async step(): Promise<boolean> {
    const query = { bucketId: this.#bucketId, position: this.#position, limit: 1_000 };
    const events = await this.here.gateway.metadata.queryIndex(GROUP, 'ReadEvents', query);
    this.#position = (events.at(-1)?.position ?? this.#position - 1) + 1;
    if (events.length > 0) this.#queue.add(GROUP, events);
    const task = this.#queue.start();
    if (task === null) return false;
    try {
      await copyVersion(this.#context(), task);
      this.#queue.finish(task);
    } catch (error) {
      if (!(error instanceof DestinationError) || error.scope !== 'temporary') throw error;
      this.#queue.resume(task);
    }
    return true;
  }

  async drain(): Promise<void> {
    for (let steps = 0; await this.step(); steps += 1) expect(steps).toBeLessThan(1_000);
  }

  /** Reads an object from the destination; null for 404. */
  async read(Key: string): Promise<string | null> {
    if ((await this.there.find(Key))?.head.isDeleteMarker !== false) return null;
    const { Body } = await this.there.s3.send(new GetObjectCommand({ Bucket: BUCKET, Key }));
    return Body!.transformToString();
  }

  #context(): CopyContext {
    const real = this.#destination;
    const write = async <Id>(head: VersionHead, put: () => Promise<Id>): Promise<Id> => {
      const fault = this.fault(head);
      if (fault === 'refused') throw new DestinationError('version', 'SrcObjectNotEligible');
      if (fault === 'none') return put();
      if (fault === 'lost-response') await put();
      throw new DestinationError('temporary', 'ServiceUnavailable');
    };
    const destination: Destination = {
      putVersion: (head, ...rest) => write(head, () => real.putVersion(head, ...rest)),
      putMarker: (head, signal) => write(head, () => real.putMarker(head, signal)),
      putAttributes: (...args) => real.putAttributes(...args),
      ...(real.findOnTop && { findOnTop: real.findOnTop.bind(real) }),
      check: (signal) => real.check(signal),
      close: () => undefined,
    };
    return {
      metadata: this.here.gateway.metadata,
      bucketId: this.#bucketId,
      owner: 'me',
      name: BUCKET,
      destination,
      rules: [RULE],
      contentOf: (version) => Promise.resolve(this.here.contentOf(version)),
      memory: new FairSemaphore({ permits: 1 }),
      recoveryPoint: () => ({}),
      signal: new AbortController().signal,
    };
  }
}
