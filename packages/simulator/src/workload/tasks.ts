/** What a client does in one iteration of a session: one request, or a few related ones. */
import { sumOf } from '@azimuth/common';

import type { BucketModel } from '../model/bucket-model';
import { copyOf, sizeOf } from '../model/content';
import type { KeyModel } from '../model/key-model';
import {
  chooseCondition,
  chooseHotKey,
  chooseOldKey,
  choosePut,
  chooseRetention,
  chooseSource,
  chooseVersion,
  KIB,
  newKey,
} from './choices';
import type { Client, Request } from './client';
import { MultipartUpload, PART_BYTES } from './multipart-upload';
import { customerKeyHeaders } from './object-headers';
import { list, readObject } from './reads';
import { agingMs, putLifecycle, QUOTA_BYTES } from './setup';
import { changeVersion, copyObject, deleteObject, deleteObjects, putObject } from './writes';

export type Task = (client: Client, bucket: BucketModel) => Promise<unknown>;

export const writeOnce: Task = async (client, bucket) => {
  const key = newKey(client, bucket);
  await putObject(client, key, choosePut(client, key));
  if (client.chance(0.3)) await readObject(client, key);
};

/** Writes and reads back an object of several stripes or several parts. */
export const writeLarge: Task = async (client, bucket) => {
  const key = newKey(client, bucket);
  const extraBytes = client.random.below(1_500 * KIB);
  await (client.chance(0.3)
    ? new MultipartUpload(client, key, choosePut(client, key, PART_BYTES + (extraBytes >> 3))).run()
    : putObject(client, key, choosePut(client, key, 1_024 * KIB + extraBytes)));
  await readSomehow(client, key);
};

export const overwrite: Task = async (client, bucket) => {
  const key = chooseHotKey(client, bucket);
  await putObject(client, key, choosePut(client, key));
  if (client.chance(0.3)) await readObject(client, key);
};

/** Two writers race with the same condition, so at most one may win. */
export const compareAndSet: Task = (client, bucket) => {
  const key = chooseHotKey(client, bucket);
  const ifEtag = chooseCondition(client, key);
  const put = (): Promise<boolean> => putObject(client, key, { ...choosePut(client, key), ifEtag });
  const deletes = ifEtag !== null && !bucket.isVersioned && client.chance(0.3);
  return Promise.all([put(), deletes ? deleteObject(client, key, ifEtag) : put()]);
};

export const deleteCurrent: Task = (client, bucket) =>
  deleteObject(client, chooseMutableKey(client, bucket));

export const deleteVersion: Task = async (client, bucket) => {
  const key = chooseMutableKey(client, bucket);
  const id = chooseVersion(client, key)?.id;
  if (id === undefined) return;
  await changeVersion(client, key, { kind: 'delete-version', id, bypass: client.chance(0.3) });
};

export const deleteBatch: Task = (client, bucket) => {
  const keys = new Set(Array.from({ length: 4 }, () => chooseMutableKey(client, bucket)));
  const targets = [...keys].map((key) => {
    // The 'mirrored' bucket must match across regions, but deletes by version id do not replicate.
    const byId = bucket.name !== 'mirrored' && client.chance(0.5);
    return { key: key.name, versionId: byId ? chooseVersion(client, key)?.id : undefined };
  });
  return deleteObjects(client, bucket, targets);
};

/** Extends, shortens or downgrades a retention, or toggles a legal hold. */
export const changeLock: Task = async (client, bucket) => {
  const key = chooseMutableKey(client, bucket);
  const { id, isMarker = false } = chooseVersion(client, key) ?? {};
  if (id === undefined || isMarker) return;
  const change = client.chance(0.3)
    ? { kind: 'hold' as const, isOn: client.chance(0.5) }
    : {
        kind: 'retain' as const,
        retention: chooseRetention(client, key),
        bypass: client.chance(0.3),
      };
  await changeVersion(client, key, { ...change, id });
};

export const copy: Task = async (client, bucket) => {
  const source = chooseSource(client, bucket);
  if (source === undefined) return;
  const key = client.chance(0.5) ? chooseHotKey(client, bucket) : newKey(client, bucket);
  const content = copyOf(source.version.content, client.model.nextSerial());
  const put = { ...choosePut(client, key), content };
  if (client.chance(0.3)) await new MultipartUpload(client, key, put).run(source);
  else await copyObject(client, key, put, source);
};

export const uploadParts: Task = (client, bucket) => {
  const key = client.chance(0.4) ? chooseHotKey(client, bucket) : newKey(client, bucket);
  const ifEtag = client.chance(0.2) ? chooseCondition(client, key) : undefined;
  return new MultipartUpload(client, key, { ...choosePut(client, key), ifEtag }).run();
};

export const readHot: Task = (client, bucket) => readSomehow(client, chooseHotKey(client, bucket));

export const readOld: Task = async (client, bucket) => {
  const key = chooseOldKey(client, bucket);
  if (key !== undefined) await readSomehow(client, key);
};

export const listFolder: Task = (client, bucket) => {
  const name = chooseOldKey(client, bucket)?.name ?? '';
  return list(client, bucket, {
    operation: client.pick(['ListObjects', 'ListObjectsV2', 'ListObjectVersions']),
    prefix: name.slice(0, name.lastIndexOf('/') + 1),
    limit: client.pick([3, 10, 1_000, 1_000]),
  });
};

export const writeInBothRegions: Task = (client, bucket) => {
  const name = bucket.newName('shared');
  const keys = [bucket, bucket.mirror].flatMap((each) => each?.addKey(name, 'SSE-S3') ?? []);
  return Promise.all(keys.map((key) => putObject(client, key, choosePut(client, key))));
};

export const writeForLifecycle: Task = async (client, bucket) => {
  const key = newKey(client, bucket, client.pick(['expiring', 'aging', 'cooling']));
  if (key.role === 'expiring') key.allowExpiry(0);
  if (key.role === 'aging') key.allowExpiry(client.run.clock.wallMs() + agingMs(client.run));
  await putObject(client, key, choosePut(client, key));
  // A retried PUT may have created two versions, but the model can predict expiry only for one.
  const puts = [...key.history.mutations].filter(({ input }) => input.kind === 'put');
  if (puts.length > 1 && key.role !== 'cooling') key.isPredictable = false;
  if (client.chance(0.2)) await putLifecycle(client, bucket);
};

/** Objects unchanged between two listings all existed at once, so they must fit in the quota. */
export const checkQuota: Task = async (client, bucket) => {
  const before = new Map((await list(client, bucket))?.map(({ key, etag }) => [key, etag]));
  const stable = (await list(client, bucket))?.filter(({ key, etag }) => before.get(key) === etag);
  const usedBytes = sumOf(stable?.map(({ sizeBytes }) => sizeBytes) ?? []);
  if (usedBytes > QUOTA_BYTES && !bucket.wasReverted)
    client.run.violate('safety', 'a quota is never exceeded', `${bucket.label}: ${usedBytes}`);
};

/** Sends an unauthorized request. If it changes the key, the consistency check will fail. */
export const trespass: Task = async (client, bucket) => {
  const key = chooseOldKey(client, bucket);
  if (key === undefined) return;
  const outsider = client.pick(['stranger', 'forger'] as const);
  const principal = client.pick([outsider, 'reader'] as const);
  const attempts: Omit<Request, 'bucket'>[] = [
    { method: 'GET', principal: outsider, headers: customerKeyHeaders(key) },
    { method: 'PUT', principal, body: Buffer.from('defaced') },
    { method: 'DELETE', principal, query: { versionId: chooseVersion(client, key)?.id } },
  ];
  const expected = ['AccessDenied', 'SignatureDoesNotMatch'];
  if (key.encryption === 'SSE-C') {
    const headers = customerKeyHeaders({ name: 'another key', encryption: 'SSE-C' });
    attempts.push({ method: 'GET', headers, expected: ['AccessDenied', 'NoSuchKey'] });
  }
  const request = { bucket, key: key.name, expected, ...client.pick(attempts) };
  if ((await client.send(request))?.code !== '') return;
  const detail = `${request.method} ${key.label} as ${request.principal ?? 'writer'}`;
  client.run.violate('safety', 'unauthorized requests are denied', detail);
};

/** Picks a key to modify: a hot one or, to race with backups and repairs, any used before. */
function chooseMutableKey(client: Client, bucket: BucketModel): KeyModel {
  const old = client.chance(0.4) ? chooseOldKey(client, bucket) : undefined;
  const isMutable = old?.takesMutations === true && ['once', 'hot', 'cooling'].includes(old.role);
  return isMutable ? old : chooseHotKey(client, bucket);
}

function readSomehow(client: Client, key: KeyModel): Promise<boolean> {
  const version = chooseVersion(client, key);
  const id = client.chance(0.3) ? version?.id : undefined;
  const from = client.chance(0.3) ? key.bucket.mirror : undefined;
  if (client.chance(0.2)) return readObject(client, key, { method: 'HEAD', id, from });
  if (version?.content === undefined || client.chance(0.6))
    return readObject(client, key, { id, from });
  const sizeBytes = sizeOf(version.content) + 1;
  const alignment = client.pick([1, 1, 64 * KIB]);
  const start = Math.floor(client.random.below(sizeBytes) / alignment) * alignment;
  const end = start + 1 + client.random.below(client.pick([2, sizeBytes]));
  return readObject(client, key, { id, from, range: [start, end] });
}
