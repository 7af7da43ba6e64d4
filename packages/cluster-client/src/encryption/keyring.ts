import { createHash } from 'node:crypto';

import {
  formatUuid,
  hasCode,
  decryptText,
  encryptText,
  secureBytes,
  StoreError,
} from '@azimuth/common';
import type { Clock, Siblings } from '@azimuth/common';
import { DAY_MS } from '@azimuth/s3-protocol';

import { ChangeLimiter } from '../view/change-limiter';
import type { ClusterView } from '../view/cluster-view';
import { Documents } from '../view/documents';
import type { DocumentAccess } from '../view/documents';
import { RootKey } from './root-key';

/** The shortest waiting period that `ScheduleKeyDeletion` accepts. */
export const PENDING_DAYS_MIN = 7;

const KEY_BYTES = 32;
const KEY_ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
const ARN = /^arn:aws:kms:([a-z0-9-]+):(\d{12}):(?:key\/(.+)|(alias\/.+))$/;
const S3_ALIAS = 'alias/aws/s3';
/** Pseudo account that owns the SSE-S3 key, so that no client can see or use the key. */
const NO_ACCOUNT = '0'.repeat(12);

/** A KMS key. Its material is in the record, wrapped by the root key, or in a key server. */
export interface KeyRecord {
  readonly keyId: string;
  readonly arn: string;
  readonly accountId: string;
  readonly description: string;
  readonly createdMs: number;
  readonly state: 'Enabled' | 'Disabled' | 'PendingDeletion';
  readonly deletionMs?: number | undefined;
  readonly rotation?: { readonly days: number; readonly nextMs: number } | undefined;
  /** Wrapped key versions, oldest first. The last one encrypts. Empty for an external key. */
  readonly materials: readonly {
    readonly sealed: string;
    readonly createdMs: number;
    readonly cause?: RotationCause | undefined;
  }[];
  /** The name of the key in the key server. */
  readonly externalKey?: string | undefined;
  /** True for a key created automatically, like AWS's `aws/s3`. No client can change it. */
  readonly isManaged?: true;
  /** The key policy in JSON, with principals resolved to unique ids as in a bucket policy. */
  readonly policy: string;
  readonly grants: readonly KeyGrant[];
  readonly tags: Readonly<Record<string, string>>;
}

export interface KeyGrant {
  readonly grantId: string;
  readonly name: string;
  readonly createdMs: number;
  /** The unique id of the user or role, or the id of the account, that receives the grant. */
  readonly grantee: string;
  readonly retirer?: string | undefined;
  readonly operations: readonly string[];
  readonly constraints: Partial<
    Record<
      'EncryptionContextEquals' | 'EncryptionContextSubset',
      Readonly<Record<string, string>> | undefined
    >
  >;
}

type RotationCause = 'AUTOMATIC' | 'ON_DEMAND';
type NewKey = Pick<
  KeyRecord,
  'accountId' | 'description' | 'policy' | 'tags' | 'externalKey' | 'isManaged'
>;

export interface KeyringOptions extends DocumentAccess {
  readonly view: DocumentAccess['view'] & Pick<ClusterView, 'knownBucket'>;
  readonly rootKey?: Buffer | null | undefined;
  /** The external key server's key that protects SSE-S3 and `alias/aws/s3`. */
  readonly defaultExternalKey?: string | undefined;
  readonly clock: Clock;
  readonly siblings?: Siblings | undefined;
}

/** The KMS keys of a region and their aliases, in the root group (E-11). */
export class Keyring {
  readonly keys: Documents<KeyRecord>;
  /** `ACCOUNT:alias/NAME` → key id. */
  readonly aliases: Documents<string>;
  readonly rootKey: RootKey;
  /** Rate-limits the key and alias changes that accounts request. */
  readonly limiter: ChangeLimiter;
  readonly #options: KeyringOptions;

  constructor(options: KeyringOptions) {
    this.#options = options;
    this.rootKey = new RootKey(options, options.rootKey);
    this.limiter = new ChangeLimiter(options);
    this.keys = new Documents(options, 'kms-key');
    this.aliases = new Documents(options, 'kms-alias');
  }

  /** The prefix of this region's KMS ARNs: `arn:aws:kms:REGION:`. */
  get arnPrefix(): string {
    return `arn:aws:kms:${this.#options.view.map().settings.region}:`;
  }

  /**
   * Finds a key by its id, its ARN, an alias or the ARN of an alias. A bare `NAME` means
   * `alias/NAME`, because clients of other stores name keys that way.
   *
   * @param accountId the account for a name that is not an ARN.
   * @throws StoreError KMS_KEY_NOT_FOUND
   */
  async resolve(accountId: string, name = S3_ALIAS): Promise<KeyRecord> {
    const [, region, owner = accountId, keyId, alias] = ARN.exec(name) ?? [];
    if (region !== undefined && !name.startsWith(this.arnPrefix)) throw keyNotFound(name);
    const local = keyId ?? alias ?? name;
    if (local === S3_ALIAS && owner === accountId)
      return this.#managed(owner, 'Default key that protects S3 objects');
    const id = KEY_ID.test(local)
      ? local
      : await this.aliases.find(`${owner}:${local.replace(/^(alias\/)?/, 'alias/')}`);
    const key = id === null ? null : await this.keys.find(id);
    if (key?.accountId !== owner) throw keyNotFound(name);
    return key;
  }

  /** The key that wraps the bucket keys of SSE-S3. */
  s3Key(): Promise<KeyRecord> {
    return this.#managed(NO_ACCOUNT, 'SSE-S3');
  }

  /** Creates a KMS key, or returns the existing one with this `id`. */
  create(fields: NewKey, id = secureBytes(16)): Promise<KeyRecord> {
    const keyId = formatUuid(id);
    const arn = `${this.arnPrefix}${fields.accountId}:key/${keyId}`;
    const createdMs = this.#options.clock.wallMs();
    const key: KeyRecord = {
      keyId,
      arn,
      createdMs,
      state: 'Enabled',
      materials: [],
      grants: [],
      ...fields,
    };
    const store = () =>
      this.keys.update(
        keyId,
        (existing) => existing ?? (key.externalKey === undefined ? this.rotated(key) : key),
        // Charge no account's quota for a key created automatically, or uploads could fail.
        () => (key.isManaged === true ? undefined : key.accountId),
      );
    return key.isManaged === true
      ? store()
      : this.limiter.changeDocument(key.accountId, store, () => key);
  }

  /** Updates a key. @throws StoreError KMS_KEY_NOT_FOUND, OVERLOADED; the errors of `change` */
  async change(keyId: string, change: (key: KeyRecord) => KeyRecord): Promise<KeyRecord> {
    const { accountId = NO_ACCOUNT } = (await this.keys.find(keyId)) ?? {};
    const store = () =>
      this.keys.update(
        keyId,
        (key) => {
          if (key === null) throw keyNotFound(keyId);
          return change(key);
        },
        // The account whose metadata quota is charged for the record. None if the key's state
        // changes, so that an account over quota can still disable or delete keys.
        (next, before) => (next.state === before?.state ? next.accountId : undefined),
      );
    return this.limiter.changeDocument(accountId, store, () => this.keys.all().get(keyId));
  }

  /** Returns the key with new material. The old material still decrypts. */
  rotated(key: KeyRecord, cause?: RotationCause): KeyRecord {
    // Test our root key by unwrapping any existing key material, which throws on failure. With a
    // wrong root key, we would store new material that no other node can unwrap.
    const witness = [key, ...this.keys.all().values()].find(
      ({ materials }) => materials.length > 0,
    );
    if (witness !== undefined) this.material(witness, 0);
    const sealed = this.#wrap(key, secureBytes(KEY_BYTES));
    return {
      ...key,
      materials: [...key.materials, { sealed, cause, createdMs: this.#options.clock.wallMs() }],
    };
  }

  /** Returns the key with all its material rewrapped by the active root key. */
  rewrapped(key: KeyRecord): KeyRecord {
    const materials = key.materials.map((each, version) => ({
      ...each,
      sealed: this.#wrap(key, this.material(key, version)),
    }));
    return { ...key, materials };
  }

  /**
   * Decrypts one version of a KMS key's material with the root key.
   * @throws StoreError KMS_UNAVAILABLE (wrong root key), DECRYPTION_FAILED
   */
  material({ keyId, materials }: KeyRecord, version: number): Buffer {
    const [material, rootKey] = [materials[version], this.rootKey.decryptionKeys()];
    if (material === undefined) throw new StoreError('DECRYPTION_FAILED', { keyId, version });
    try {
      return Buffer.from(decryptText(rootKey, `kms-key:${keyId}`, material.sealed), 'base64');
    } catch (error) {
      throw new StoreError(
        'KMS_UNAVAILABLE',
        { reason: 'the root key does not decrypt the keyring' },
        error,
      );
    }
  }

  /**
   * Destroys and rotates the KMS keys that are due. Returns the ids of the destroyed keys.
   *
   * @param windowMs minimum time from a key's deletion request to its destruction
   * @param lockEndOf returns when the last Object Lock ends on the versions that a key encrypts.
   *   The key is kept until then, even if the lock was set after the deletion request (E-12).
   */
  async maintain(
    nowMs: number,
    lockEndOf: (keyArn: string) => Promise<number>,
    windowMs = 0,
  ): Promise<readonly string[]> {
    const delayMs = Math.max(0, windowMs - PENDING_DAYS_MIN * DAY_MS);
    const isDoomed = ({ deletionMs = Infinity }: KeyRecord): boolean =>
      deletionMs + delayMs <= nowMs;
    const isOld = ({ state, rotation }: KeyRecord): boolean =>
      state === 'Enabled' && (rotation?.nextMs ?? Infinity) <= nowMs;
    const destroyed: string[] = [];
    for (const due of [...this.keys.all().values()].filter((key) => isDoomed(key) || isOld(key))) {
      const { keyId, arn } = due;
      const mayGo = isDoomed(due) && (await lockEndOf(arn)) <= nowMs;
      if (!mayGo && !isOld(due)) continue;
      const changed = this.keys.update(keyId, (key) => {
        if (key === null || (mayGo && isDoomed(key))) return null;
        if (key.rotation === undefined || !isOld(key)) return key;
        const { days } = key.rotation;
        return {
          ...this.rotated(key, 'AUTOMATIC'),
          rotation: { days, nextMs: nowMs + days * DAY_MS },
        };
      });
      // Skip a key that is being updated concurrently, so that it cannot block the remaining keys.
      const left = await changed.catch((error: unknown) => {
        if (hasCode(error, 'OVERLOADED')) return due;
        throw error;
      });
      if (left === null) destroyed.push(keyId);
    }
    for (const [name, keyId] of this.aliases.all()) {
      if ((await this.keys.find(keyId)) === null)
        await this.aliases.update(name, (now) => (now === keyId ? null : now));
    }
    return destroyed;
  }

  /** Finds or creates an account's default KMS key. A deterministic id prevents duplicates. */
  async #managed(accountId: string, description: string): Promise<KeyRecord> {
    const { view, defaultExternalKey: externalKey } = this.#options;
    const id = createHash('sha256')
      .update(JSON.stringify([view.map().settings.clusterId, accountId, externalKey]))
      .digest();
    return (
      this.keys.all().get(formatUuid(id)) ??
      this.create(
        {
          accountId,
          description,
          externalKey,
          isManaged: true,
          tags: {},
          policy: managedPolicy(accountId),
        },
        id,
      )
    );
  }

  #wrap({ keyId }: KeyRecord, material: Buffer): string {
    return encryptText(
      this.rootKey.encryptionKeys(),
      `kms-key:${keyId}`,
      material.toString('base64'),
    );
  }
}

/** Returns a managed key's policy: everybody in the account may use it, but only through S3. */
function managedPolicy(accountId: string): string {
  const Condition = {
    StringEquals: { 'kms:CallerAccount': accountId },
    StringLike: { 'kms:ViaService': 's3.*' },
  };
  const Statement = [
    { Effect: 'Allow', Principal: { AWS: '*' }, Action: 'kms:*', Resource: '*', Condition },
    {
      Effect: 'Allow',
      Principal: { AWS: accountId },
      Action: ['kms:Describe*', 'kms:Get*', 'kms:List*'],
      Resource: '*',
    },
  ];
  return JSON.stringify({ Version: '2012-10-17', Statement });
}

/**
 * True when the record under `name` could have come from `Keyring.create`. Release 1.0 let callers
 * of the admin API store arbitrary JSON as a key.
 */
export function isValidKey(name: string, key: KeyRecord): boolean {
  const { keyId, arn, accountId, description, policy, externalKey = '', materials } = key;
  return (
    [keyId, arn, accountId, description, policy, externalKey].every(
      (each) => typeof each === 'string',
    ) &&
    keyId === name &&
    KEY_ID.test(keyId) &&
    arn.endsWith(`:${accountId}:key/${keyId}`) &&
    (materials.length > 0 || externalKey !== '')
  );
}

export function keyNotFound(name: string): StoreError {
  return new StoreError('KMS_KEY_NOT_FOUND', { reason: `Key '${name}' does not exist` });
}

/** @throws StoreError KMS_KEY_DISABLED, KMS_KEY_PENDING_DELETION */
export function requireEnabled({ state, arn }: KeyRecord): void {
  if (state === 'Disabled')
    throw new StoreError('KMS_KEY_DISABLED', { reason: `${arn} is disabled.` });
  if (state === 'PendingDeletion')
    throw new StoreError('KMS_KEY_PENDING_DELETION', { reason: `${arn} is pending deletion.` });
}
