/** The format of metadata backups; see "Backups" in docs/on-disk-format.md. */
import { createHmac, hkdfSync } from 'node:crypto';

import {
  NODE_CONFIG_SHAPE,
  decryptBytes,
  requireFormat,
  encryptBytes,
  splitRootKey,
} from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { decodeRecord, encodeRecord, snapshotManifestSchema } from '@azimuth/records';
import * as z from 'zod';

import { fingerprintOf } from '../encryption/root-key';

const FORMAT = 1;
export const CHUNK_BYTES = 4 * 1024 * 1024;
/**
 * Size limit of a backup's chunk or manifest, so that it fits one gRPC message. A manifest of this
 * size describes over 2 TiB of snapshots.
 */
export const OBJECT_BYTES_MAX = 60 * 1024 * 1024;

const MANIFEST_NAME = /^backup-([0-9a-f]{32})-([0-9a-f]{16})-(\d{8}T\d{9}Z-[0-9a-f]{4})$/;

const addresses = z.array(z.object({ host: z.string(), port: z.number() }));

const manifestSchema = z.object({
  id: z.string(),
  /** The backup has every change that was acknowledged before this time. */
  asOfMs: z.number(),
  cluster: z.object({
    clusterId: NODE_CONFIG_SHAPE.clusterId,
    region: z.string(),
    /** The number of index groups at cluster bootstrap. */
    indexGroups: z.number(),
  }),
  /** The cluster's gRPC addresses. A restore checks that the cluster no longer runs there. */
  nodes: z.object({ metadata: addresses, storage: addresses }),
  /** The metadata node that served the snapshots. */
  nodeId: z.string(),
  /** Fingerprints of the root keys that encrypt the secrets in the snapshots. */
  rootKeys: z.array(z.string()),
  /** A copy of the KMS keys, so that one can be restored without opening a snapshot. */
  keyring: z.string(),
  groups: z.array(
    z.object({
      group: z.string().regex(/^(root|index-\d+)$/),
      snapshot: snapshotManifestSchema,
      /** For each file of the snapshot, the names of its chunks. */
      chunks: z.array(z.array(z.string())),
    }),
  ),
});

export type BackupManifest = Readonly<z.infer<typeof manifestSchema>>;

/** The fields encoded in a manifest's object name, readable without a key. */
export interface BackupName {
  readonly name: string;
  readonly clusterId: string;
  /** Fingerprint of the root key that encrypts the backup. */
  readonly fingerprint: string;
  readonly id: string;
}

/** Returns a backup id: a timestamp and a random suffix, so that ids sort by time. */
export function newBackupId(nowMs: number, random: Random): string {
  const time = new Date(nowMs).toISOString().replace(/[-:.]/g, '');
  return `${time}-${random.bytes(2).toString('hex')}`;
}

/** Returns the time at which the backup with this id began. */
export function backupTimeOf(id: string): number {
  return Date.parse(id.replace(/^(\d{4})(..)(..)T(..)(..)(..)(...)Z.*/, '$1-$2-$3T$4:$5:$6.$7Z'));
}

export function isObjectName(name: string): boolean {
  return /^(backup|chunk)-[0-9a-f]{8}[0-9a-zTZ.-]{1,120}$/.test(name);
}

/** True for this cluster's manifests, chunks and temporary files. Clusters may share a store. */
export function isOfCluster(name: string, clusterId: string): boolean {
  return name.startsWith(clusterId.slice(0, 8), name.indexOf('-') + 1);
}

/** Returns the name prefix that all chunks of a backup share. */
export function chunkPrefix(backup: Pick<BackupName, 'clusterId' | 'fingerprint'>): string {
  return `chunk-${backup.clusterId.slice(0, 8)}${backup.fingerprint.slice(0, 4)}-`;
}

/** Finds the backup manifests in a list of object names, oldest first. */
export function backupsAmong(names: Iterable<string>): BackupName[] {
  const found = [...names].flatMap((name) => {
    const [, clusterId = '', fingerprint = '', id] = MANIFEST_NAME.exec(name) ?? [];
    return id === undefined ? [] : [{ name, clusterId, fingerprint, id }];
  });
  return found.sort((a, b) => (a.id < b.id ? -1 : 1));
}

export function chunksOf({ groups }: BackupManifest): ReadonlySet<string> {
  return new Set(groups.flatMap(({ chunks }) => chunks.flat()));
}

/**
 * The backup keys of one cluster, derived from one root key.
 *
 * K1 Each object is encrypted with its name as associated data, so objects cannot be swapped.
 * K2 A chunk's name is a keyed hash of its content: it deduplicates, and reveals nothing.
 */
export class BackupKey {
  readonly clusterId: string;
  readonly fingerprint: string;
  readonly #contentKey: Buffer;
  readonly #nameKey: Buffer;

  /** @param rootKey a single key, even during a rotation, when several are configured */
  constructor(rootKey: Buffer, clusterId: string) {
    const derive = (purpose: string): Buffer =>
      Buffer.from(hkdfSync('sha256', rootKey, clusterId, purpose, 32));
    this.clusterId = clusterId;
    this.fingerprint = fingerprintOf(rootKey);
    this.#contentKey = derive('backup content');
    this.#nameKey = derive('backup names');
  }

  /** Derives a backup's encryption key. Null if none of `rootKeys` has the backup's fingerprint. */
  static of({ clusterId, fingerprint }: BackupName, rootKeys: Buffer): BackupKey | null {
    const rootKey = splitRootKey(rootKeys).find((key) => fingerprintOf(key) === fingerprint);
    return rootKey === undefined ? null : new BackupKey(rootKey, clusterId);
  }

  chunkName(content: Buffer): string {
    const digest = createHmac('sha256', this.#nameKey).update(content).digest();
    return chunkPrefix(this) + digest.toString('hex', 0, 16);
  }

  manifestName(id: string): string {
    return `backup-${this.clusterId}-${this.fingerprint}-${id}`;
  }

  encrypt(name: string, content: Buffer): Buffer {
    return encryptBytes(this.#contentKey, name, content);
  }

  /** Decrypts a backup object. Returns null when it is absent, truncated or modified. */
  open(name: string, ciphertext: Buffer | null): Buffer | null {
    return ciphertext && decryptBytes(this.#contentKey, name, ciphertext);
  }
}

export function encodeManifest(manifest: BackupManifest): Buffer {
  return encodeRecord({ format: FORMAT, ...manifest });
}

/** Decodes a backup manifest. @throws StoreError INVALID_ARGUMENT for an unsupported format */
export function decodeManifest(content: Buffer): BackupManifest {
  const fields = decodeRecord(content) as { readonly format?: unknown };
  requireFormat('the backup', fields.format, FORMAT);
  return manifestSchema.parse(fields);
}
