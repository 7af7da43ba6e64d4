import { deflateRawSync } from 'node:zlib';

import { CIPHERTEXT_HEADER, REPLICA_HEADER, WRAPPED_KEY_HEADER } from '@azimuth/records';

import { encodeVersionId } from '../../../packages/catalog/src/index-group/versions/version-id';
import type { HostileValues } from './hostile-values';

export interface FuzzRequest {
  readonly service: 's3' | 'iam' | 'sts' | 'kms';
  readonly method: string;
  readonly path: readonly string[];
  readonly query?: Fields;
  readonly headers?: Fields;
  readonly body?: string;
}

type Fields = Readonly<Record<string, string>>;

/** The versions, uploads and keys that earlier responses have revealed. */
export interface Seen {
  readonly versions: { readonly path: readonly string[]; readonly versionId: string }[];
  readonly uploads: {
    readonly path: readonly string[];
    readonly uploadId: string;
    etag?: string;
  }[];
  readonly keyIds: string[];
}

/** Bucket names. The first has Object Lock, the second versioning. The others are transient. */
export const BUCKETS = ['locked', 'versioned', 'constructor', 'length'] as const;
const MODES = ['GOVERNANCE', 'COMPLIANCE'];
const CLASSES = ['STANDARD', 'STANDARD_IA', 'GLACIER', 'INTELLIGENT_TIERING'];

const tag = (name: string, ...children: string[]): string =>
  `<${name}>${children.join('')}</${name}>`;

/** Makes up the requests of a tenant who has valid keys and knows the source code. */
export class HostileRequests {
  readonly #v: HostileValues;
  readonly #seen: Seen;

  constructor(values: HostileValues, seen: Seen) {
    this.#v = values;
    this.#seen = seen;
  }

  next(): FuzzRequest {
    return this.#v.pick(
      () => this.#write(),
      () => this.#replica(),
      () => this.#replica(),
      () => this.#changeVersion(),
      () => this.#upload(),
      () => this.#read(),
      () => this.#configure(),
      () => (this.#v.oneIn(2) ? this.#iam() : this.#kms()),
    )();
  }

  #path(): string[] {
    const v = this.#v;
    return [v.pick('locked', 'locked', ...BUCKETS), v.oneIn(8) ? v.text() : v.pick('a', 'b')];
  }

  #version(): { readonly path: readonly string[]; readonly query: Fields } {
    const v = this.#v;
    const { path, versionId } = v.pick(...this.#seen.versions, {
      path: this.#path(),
      versionId: this.#versionId(),
    });
    return { path, query: v.oneIn(4) ? {} : { versionId } };
  }

  #versionId(): string {
    const v = this.#v;
    const whole = (value: number): number => Math.min(Math.abs(Math.trunc(value)), 2 ** 53);
    const sequence = v.number(v.pick(0, 2 ** 52) + v.pick(0, 1, 4, 256, 512));
    return v.oneIn(3) ? 'null' : encodeVersionId(whole(v.timeMs()), whole(sequence));
  }

  #date(): string {
    const date = new Date(this.#v.timeMs());
    return Number.isNaN(date.getTime()) ? '9999-12-31T23:59:59-23:59' : date.toISOString();
  }

  #attributeHeaders(): Fields {
    const v = this.#v;
    const context = (): string =>
      Buffer.from(v.json(v.dictionary(() => v.text()))).toString('base64');
    return {
      ...v.maybe(2, () => ({
        [`x-amz-meta-${v.name()}`]: v.text(),
        [`x-amz-meta-${v.name()}`]: v.text(),
      })),
      ...v.maybe(2, () => ({
        'x-amz-tagging': new URLSearchParams(v.dictionary(() => v.text())).toString(),
      })),
      ...v.maybe(4, () => ({ 'x-amz-storage-class': v.pick(...CLASSES, v.text()) })),
      ...v.maybe(8, () => ({ 'x-amz-object-lock-legal-hold': v.pick('ON', 'OFF') })),
      ...v.maybe(8, () => ({
        'x-amz-object-lock-mode': v.pick(...MODES),
        'x-amz-object-lock-retain-until-date': this.#date(),
      })),
      ...v.maybe(6, () => ({
        'x-amz-server-side-encryption': 'aws:kms',
        'x-amz-server-side-encryption-context': context(),
      })),
      ...v.maybe(8, () => ({
        [v.pick('if-match', 'if-none-match', 'content-type')]: v.pick('*', v.text()),
      })),
    };
  }

  #write(): FuzzRequest {
    const v = this.#v;
    const headers = this.#attributeHeaders();
    const request = { service: 's3', method: 'PUT', path: this.#path() } as const;
    if (!v.oneIn(4)) return { ...request, headers, body: v.text() };
    const source = new URLSearchParams({ '': this.#version().path.join('/') }).toString().slice(1);
    return {
      ...request,
      headers: {
        ...headers,
        'x-amz-copy-source': source,
        'x-amz-metadata-directive': v.pick('COPY', 'REPLACE'),
      },
    };
  }

  #replica(): FuzzRequest {
    const v = this.#v;
    const {
      path,
      query: { versionId = this.#versionId() },
    } = v.oneIn(2) ? this.#version() : { path: this.#path(), query: {} };
    const replica = {
      region: v.text(),
      versionId,
      sequence: v.number(v.timeMs() * 2_048 + v.random.below(8)),
      lastModifiedMs: v.timeMs(),
      ...v.maybe(3, () => ({ completeMs: v.timeMs(), revokedMs: v.timeMs() })),
    };
    const attributes = {
      storageClass: v.oneIn(20) ? v.text() : v.pick(...CLASSES),
      owner: v.pick('bucket-owner', v.text()),
      headers: v.oneIn(20) ? v.dictionary(() => v.text()) : { 'content-type': v.text() },
      userMetadata: v.oneIn(4) ? v.dictionary(() => v.text()) : {},
      tags: v.dictionary(() => v.name()),
      acl: v.oneIn(10) ? v.json({ grants: v.some(1, () => v.text()) }) : null,
      replica,
      ...v.maybe(2, () => ({ changed: { timeMs: v.timeMs(), region: v.name() } })),
      ...v.maybe(3, () => ({ legalHold: v.dictionary(() => v.number(v.random.below(4))) })),
      ...v.maybe(6, () => ({ retention: { mode: v.pick(...MODES), untilMs: v.timeMs() } })),
      ...v.maybe(10, () => ({
        whole: {
          sizeBytes: v.number(1),
          etag: '0'.repeat(32),
          checksum: v.maybe(2, () => ({
            algorithm: v.pick('CRC32', v.name()),
            type: 'FULL_OBJECT',
            value: v.text(),
          })),
        },
      })),
    };
    const headers = { [REPLICA_HEADER]: deflateRawSync(v.json(attributes)).toString('base64url') };
    const operation = v.pick<Pick<FuzzRequest, 'method' | 'query' | 'body'>>(
      { method: 'PUT', body: 'a' },
      { method: 'PUT', body: v.pick('a', 'b'.repeat(100)) },
      { method: 'PUT', query: { tagging: '' } },
      { method: 'DELETE' },
      { method: 'POST', query: { uploads: '' } },
    );
    if (!v.oneIn(4)) return { service: 's3', path, headers, ...operation };
    const ciphertext = { method: 'PUT', body: 'c'.repeat(17) } as const;
    const sent = operation.method === 'POST' ? operation : ciphertext;
    return { service: 's3', path, headers: { ...headers, ...this.#ciphertextHeaders() }, ...sent };
  }

  /** The headers of a ciphertext replica. Unless mutated, they describe a body of 17 bytes. */
  #ciphertextHeaders(): Record<string, string> {
    const v = this.#v;
    const key = { wrappedKey: Buffer.alloc(76).toString('base64'), sourceBucketId: '0'.repeat(32) };
    const streams = [{ number: v.number(0), sizeBytes: v.number(1), nonce: '0'.repeat(16) }];
    return {
      'x-amz-server-side-encryption-customer-algorithm': 'AES256',
      [WRAPPED_KEY_HEADER]: JSON.stringify(key),
      [CIPHERTEXT_HEADER]: JSON.stringify({ etag: '0'.repeat(32), checksum: null, streams }),
    };
  }

  #tags(): string[] {
    const v = this.#v;
    return v.some(3, () => tag('Tag', v.element('Key'), v.element('Value')));
  }

  #changeVersion(): FuzzRequest {
    const v = this.#v;
    const { path, query } = this.#version();
    const headers = { ...v.maybe(2, () => ({ 'x-amz-bypass-governance-retention': 'true' })) };
    if (v.oneIn(2)) return { service: 's3', method: 'DELETE', path, query, headers };
    const [method, subresource, body] = v.pick<[string, string, string]>(
      ['PUT', 'tagging', tag('Tagging', tag('TagSet', ...this.#tags()))],
      ['PUT', 'legal-hold', tag('LegalHold', tag('Status', v.pick('ON', 'OFF')))],
      [
        'PUT',
        'retention',
        tag('Retention', tag('Mode', v.pick(...MODES)), tag('RetainUntilDate', this.#date())),
      ],
      ['POST', 'restore', tag('RestoreRequest', v.element('Days', v.number(1)))],
      [
        'POST',
        'delete',
        tag(
          'Delete',
          ...v.some(3, () =>
            tag(
              'Object',
              v.element('Key'),
              v.element('VersionId', v.pick(this.#versionId(), v.text())),
            ),
          ),
        ),
      ],
    );
    const target =
      subresource === 'delete'
        ? { path: path.slice(0, 1), query: { delete: '' } }
        : { path, query: { ...query, [subresource]: '' } };
    return { service: 's3', method, headers, body, ...target };
  }

  #upload(): FuzzRequest {
    const v = this.#v;
    const upload = v.pick(undefined, ...this.#seen.uploads.slice(-4));
    if (upload === undefined) {
      return {
        service: 's3',
        method: 'POST',
        path: this.#path(),
        query: { uploads: '' },
        headers: this.#attributeHeaders(),
      };
    }
    const { path, uploadId, etag } = upload;
    const partNumber = String(v.number(1));
    const request = { service: 's3', path, query: { uploadId } } as const;
    if (v.oneIn(8)) return { ...request, method: v.pick('DELETE', 'GET') };
    if (etag === undefined || v.oneIn(4)) {
      return { ...request, method: 'PUT', query: { uploadId, partNumber }, body: v.text() };
    }
    const part = tag('Part', tag('PartNumber', partNumber), v.element('ETag', etag));
    return { ...request, method: 'POST', body: tag('CompleteMultipartUpload', part) };
  }

  #read(): FuzzRequest {
    const v = this.#v;
    const { path, query } = this.#version();
    if (v.oneIn(3)) {
      const list = v.pick<Fields>(
        {},
        { uploads: '' },
        { versions: '' },
        { versions: '', 'key-marker': path[1]!, 'version-id-marker': this.#versionId() },
      );
      return { service: 's3', method: 'GET', path: path.slice(0, 1), query: list };
    }
    const subresource = v.maybe(2, () => ({
      [v.pick('tagging', 'acl', 'retention', 'legal-hold', v.name())]: '',
    }));
    return { service: 's3', method: 'GET', path, query: { ...query, ...subresource } };
  }

  #policy(more: object = {}): string {
    const v = this.#v;
    const Condition = {
      [v.pick('StringEquals', v.name())]: { [`s3:ExistingObjectTag/${v.name()}`]: v.text() },
    };
    const statement = {
      Sid: 'a',
      Effect: 'Allow',
      Action: 's3:GetObject',
      Resource: '*',
      Condition,
      ...more,
    };
    return v.json({ Version: '2012-10-17', Statement: [statement] });
  }

  #configure(): FuzzRequest {
    const v = this.#v;
    const bucket = v.pick(...BUCKETS);
    const headers = { 'x-amz-skip-destination-validation': 'true' };
    const request = { service: 's3', path: [bucket], headers } as const;
    if (v.oneIn(6)) return { ...request, method: v.pick('PUT', 'PUT', 'DELETE') };
    const id = v.text();
    const filter = tag('Filter', tag('And', v.element('Prefix'), ...this.#tags()));
    const days = v.element('Days', v.number(90));
    const [query, body] = v.pick<[Fields, string]>(
      [{ tagging: '' }, tag('Tagging', tag('TagSet', ...this.#tags()))],
      [
        { versioning: '' },
        tag('VersioningConfiguration', tag('Status', v.pick('Enabled', 'Enabled', 'Suspended'))),
      ],
      [
        { lifecycle: '' },
        tag(
          'LifecycleConfiguration',
          tag('Rule', v.element('ID'), filter, tag('Status', 'Enabled'), tag('Expiration', days)),
        ),
      ],
      [
        { 'object-lock': '' },
        tag(
          'ObjectLockConfiguration',
          tag('ObjectLockEnabled', 'Enabled'),
          v.pick('', '', tag('Rule', tag('DefaultRetention', tag('Mode', 'GOVERNANCE'), days))),
        ),
      ],
      [{ notification: '' }, tag('NotificationConfiguration', tag('EventBridgeConfiguration'))],
      [{ metrics: '', id }, tag('MetricsConfiguration', v.element('Id', id), filter)],
      [
        { 'intelligent-tiering': '', id },
        tag(
          'IntelligentTieringConfiguration',
          v.element('Id', id),
          filter,
          tag('Status', 'Enabled'),
          tag('Tiering', days, tag('AccessTier', 'ARCHIVE_ACCESS')),
        ),
      ],
      [
        { cors: '' },
        tag(
          'CORSConfiguration',
          tag(
            'CORSRule',
            v.element('AllowedOrigin'),
            tag('AllowedMethod', 'GET'),
            v.element('ExposeHeader'),
          ),
        ),
      ],
      [
        { policy: '' },
        this.#policy({ Principal: { AWS: '000000000001' }, Resource: `arn:aws:s3:::${bucket}/*` }),
      ],
    );
    return v.oneIn(3)
      ? { ...request, method: v.pick('GET', 'DELETE'), query }
      : { ...request, method: 'PUT', query, body };
  }

  #iam(): FuzzRequest {
    const v = this.#v;
    const user = { UserName: v.pick('a', '__proto__') };
    const tags = Object.fromEntries(
      [1, 2].flatMap((n) => [
        [`Tags.member.${n}.Key`, v.text()],
        [`Tags.member.${n}.Value`, v.text()],
      ]),
    );
    const policy = { PolicyName: v.text(), PolicyDocument: this.#policy() };
    const trust = this.#policy({
      Action: 'sts:AssumeRole',
      Principal: { AWS: '*' },
      Resource: undefined,
    });
    const parameters = v.pick<Fields>(
      { Action: 'CreateUser', ...user, ...tags },
      { Action: 'TagUser', ...user, ...tags },
      { Action: 'UntagUser', ...user, 'TagKeys.member.1': v.text() },
      { Action: 'PutUserPolicy', ...user, ...policy },
      { Action: v.pick('GetUserPolicy', 'DeleteUserPolicy'), ...user, PolicyName: v.name() },
      { Action: v.pick('GetUser', 'DeleteUser', 'CreateAccessKey', 'ListUserPolicies'), ...user },
      { Action: 'CreatePolicy', ...policy, Description: v.text(), ...tags },
      { Action: 'CreateRole', RoleName: v.text(), AssumeRolePolicyDocument: trust, ...tags },
      { Action: v.name() },
    );
    const body = new URLSearchParams({ Version: '2010-05-08', ...parameters }).toString();
    return {
      service: 'iam',
      method: 'POST',
      path: [],
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body,
    };
  }

  #kms(): FuzzRequest {
    const v = this.#v;
    const KeyId = v.pick(...this.#seen.keyIds, v.text());
    const Tags = v.some(3, () => ({ TagKey: v.text(), TagValue: v.text() }));
    const [action, input] = v.pick<[string, object]>(
      ['CreateKey', { Description: v.text(), Tags }],
      ['TagResource', { KeyId, Tags }],
      ['UpdateKeyDescription', { KeyId, Description: v.text() }],
      ['CreateAlias', { TargetKeyId: KeyId, AliasName: `alias/${v.text()}` }],
      [
        'GenerateDataKey',
        { KeyId, KeySpec: 'AES_256', EncryptionContext: v.dictionary(() => v.text()) },
      ],
      [v.pick('DescribeKey', 'ListResourceTags', 'ListAliases', v.name()), { KeyId }],
    );
    const headers = {
      'content-type': 'application/x-amz-json-1.1',
      'x-amz-target': `TrentService.${action}`,
    };
    return { service: 'kms', method: 'POST', path: [], headers, body: v.json(input) };
  }
}
