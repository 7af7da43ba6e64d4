/** See "Backups" in docs/on-disk-format.md. */
import { createHmac, hkdfSync } from 'node:crypto';

import {
  NODE_CONFIG_SHAPE,
  openSealedBytes,
  requireFormat,
  sealBytes,
  splitRootKey,
} from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { decodeRecord, encodeRecord, snapshotManifestSchema } from '@azimuth/records';
import * as z from 'zod';

import { fingerprintOf } from '../encryption/root-key';

const FORMAT = 1;
export const CHUNK_BYTES = 4 * 1024 * 1024;
/** Fits into one gRPC message. A manifest of this size describes more than 2 TiB. */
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
    /** At the founding. */
    indexGroups: z.number(),
  }),
  /** The gRPC ports of the cluster. A restore makes sure that it no longer runs there. */
  nodes: z.object({ metadata: addresses, storage: addresses }),
  /** The metadata node that lent the snapshots. */
  nodeId: z.string(),
  /** The fingerprints of the root keys that have sealed the secrets in the snapshots. */
  rootKeys: z.array(z.string()),
  /** The KMS keys once more, so that a single one can be restored without opening a snapshot. */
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

/** What the name of a manifest says, without any key. */
export interface BackupName {
  readonly name: string;
  readonly clusterId: string;
  /** Of the root key that encrypts the backup. */
  readonly fingerprint: string;
  readonly id: string;
}

/** Ids sort by time. */
export function newBackupId(nowMs: number, random: Random): string {
  const time = new Date(nowMs).toISOString().replace(/[-:.]/g, '');
  return `${time}-${random.bytes(2).toString('hex')}`;
}

/** When the backup with this id began. */
export function backupTimeOf(id: string): number {
  return Date.parse(id.replace(/^(\d{4})(..)(..)T(..)(..)(..)(...)Z.*/, '$1-$2-$3T$4:$5:$6.$7Z'));
}

export function isObjectName(name: string): boolean {
  return /^(backup|chunk)-[0-9a-f]{8}[0-9a-zTZ.-]{1,120}$/.test(name);
}

/** True for the manifests, chunks and drafts of this cluster. Clusters may share a place. */
export function isOfCluster(name: string, clusterId: string): boolean {
  return name.startsWith(clusterId.slice(0, 8), name.indexOf('-') + 1);
}

/** The beginning of the names of all chunks that a backup can have. */
export function chunkPrefix(backup: Pick<BackupName, 'clusterId' | 'fingerprint'>): string {
  return `chunk-${backup.clusterId.slice(0, 8)}${backup.fingerprint.slice(0, 4)}-`;
}

/** Returns the backups among the names of a store, oldest first. */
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
 * The keys for the backups of one cluster under one root key.
 *
 * K1 Each object is sealed for its name, so nobody can put one in the place of another.
 * K2 The name of a chunk is a keyed hash of its content. Equal content is stored once, and the name
 *    reveals nothing about it.
 */
export class BackupKey {
  readonly clusterId: string;
  readonly fingerprint: string;
  readonly #sealing: Buffer;
  readonly #naming: Buffer;

  /** @param rootKey a single key */
  constructor(rootKey: Buffer, clusterId: string) {
    const derive = (purpose: string): Buffer =>
      Buffer.from(hkdfSync('sha256', rootKey, clusterId, purpose, 32));
    this.clusterId = clusterId;
    this.fingerprint = fingerprintOf(rootKey);
    this.#sealing = derive('backup content');
    this.#naming = derive('backup names');
  }

  /** Returns the key of a backup; null when none of the root keys is its key. */
  static of({ clusterId, fingerprint }: BackupName, rootKeys: Buffer): BackupKey | null {
    const rootKey = splitRootKey(rootKeys).find((key) => fingerprintOf(key) === fingerprint);
    return rootKey === undefined ? null : new BackupKey(rootKey, clusterId);
  }

  chunkName(content: Buffer): string {
    const digest = createHmac('sha256', this.#naming).update(content).digest();
    return chunkPrefix(this) + digest.toString('hex', 0, 16);
  }

  manifestName(id: string): string {
    return `backup-${this.clusterId}-${this.fingerprint}-${id}`;
  }

  seal(name: string, content: Buffer): Buffer {
    return sealBytes(this.#sealing, name, content);
  }

  /** Returns null for an object that is absent, cut or changed. */
  open(name: string, sealed: Buffer | null): Buffer | null {
    return sealed && openSealedBytes(this.#sealing, name, sealed);
  }
}

export function encodeManifest(manifest: BackupManifest): Buffer {
  return encodeRecord({ format: FORMAT, ...manifest });
}

/** @throws StoreError INVALID_ARGUMENT for the format of another build */
export function decodeManifest(content: Buffer): BackupManifest {
  const fields = decodeRecord(content) as { readonly format?: unknown };
  requireFormat('the backup', fields.format, FORMAT);
  return manifestSchema.parse(fields);
}
