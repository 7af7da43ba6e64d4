/** Reads a bucket's settings from the import source, as bodies for S3 PutBucket* requests. */
import { translateMinioBucketPolicy } from '@azimuth/iam';
import { elementsOf, textOf, TRANSITION_CLASSES } from '@azimuth/s3-protocol';

import { headerOf, SourceError } from '../source/source-store';
import type { SourceStore } from '../source/source-store';

const FOREIGN_ORIGIN = 'https://import.invalid';
const NEWER_VERSIONS_MAX = 100;

/** A CORS configuration that allows every origin, as MinIO does by default. */
const OPEN_CORS = xml('CORSConfiguration', 'CORSRule', [
  '<AllowedOrigin>*</AllowedOrigin><AllowedHeader>*</AllowedHeader>',
  ...['GET', 'PUT', 'POST', 'DELETE', 'HEAD'].map((each) => xml('AllowedMethod', '', [each])),
  ...['ETag', 'Accept-Ranges', 'Content-Range', 'x-amz-version-id'].map((each) =>
    xml('ExposeHeader', '', [each]),
  ),
]);
const ONLY_ACLS_BLOCKED = xml('PublicAccessBlockConfiguration', '', [
  '<BlockPublicAcls>true</BlockPublicAcls><IgnorePublicAcls>true</IgnorePublicAcls>',
]);
const SSE_S3 = xml('ServerSideEncryptionConfiguration', 'Rule', [
  xml('ApplyServerSideEncryptionByDefault', 'SSEAlgorithm', ['AES256']),
]);
/** Settings that are not imported, because their targets and accounts exist only at the source. */
const LEFT_OUT = [
  ['replication', /<Rule>/, 'replication rules are left out'],
  ['notification', /<Event>|<EventBridge/, 'event notifications are left out'],
  // Ignore logging documents with an XML comment: MinIO returns a commented-out example.
  ['logging', /^(?!.*<!--).*<TargetBucket>[^<]/s, 'access logging is left out'],
  ['acl', /<Grant>.*<Grant>/s, 'the grants of the ACL are left out'],
] as const;

/** A bucket setting, named like its S3 operations without the `Get`, `Put` or `Delete`. */
export type SettingName =
  | 'BucketVersioning'
  | 'ObjectLockConfiguration'
  | 'BucketTagging'
  | 'BucketWebsite'
  | 'BucketCors'
  | 'BucketEncryption'
  | 'BucketLifecycleConfiguration'
  | 'PublicAccessBlock'
  | 'BucketPolicy';

export interface SourceSettings {
  /** Setting documents in the order in which to apply them. Null if unset at the source. */
  readonly documents: ReadonlyMap<SettingName, string | null>;
  readonly quotaBytes: number | null;
  readonly notes: readonly string[];
}

/**
 * Reads the settings of a bucket to be imported. One that the source refuses to return (400, 403)
 * counts as absent, and is reported in `notes`.
 *
 * @throws SourceError on other failures, or if the versioning or Object Lock setting is refused
 */
export async function readSettings(
  source: SourceStore,
  bucket: string,
  signal: AbortSignal,
): Promise<SourceSettings> {
  const notes: string[] = [];
  const request = (name: string) => source.find({ bucket, query: { [name]: '' } }, signal);
  const orNote = (name: string, asked = request(name)) =>
    asked.catch((error: unknown) => {
      if (!(error instanceof SourceError) || ![400, 403].includes(error.status)) throw error;
      notes.push(`the setting ${name} cannot be read: ${error.message}`);
      return null;
    });
  const status = textOf((await request('versioning').then(noteExclusions(notes))) ?? '', 'Status');
  const lock = await request('object-lock');
  const policy = policyOf(await orNote('policy'), { bucket, source, notes });
  const documents = new Map<SettingName, string | null>([
    ['BucketVersioning', status === '' ? null : xml('VersioningConfiguration', 'Status', [status])],
    [
      'ObjectLockConfiguration',
      textOf(lock ?? '', 'ObjectLockEnabled') === 'Enabled' ? lock : null,
    ],
    ['BucketTagging', await orNote('tagging')],
    ['BucketWebsite', await orNote('website')],
    [
      'BucketCors',
      await (source.isMinio ? minioCors(source, bucket, signal, notes) : orNote('cors')),
    ],
    ['BucketEncryption', encryptionOf(await orNote('encryption'), notes)],
    ['BucketLifecycleConfiguration', lifecycleOf(await orNote('lifecycle'), notes)],
    // Allow a public policy only from MinIO. On other stores, an account-wide Block Public Access
    // setting that we cannot read may keep the bucket private, and the import would then expose it.
    ['PublicAccessBlock', source.isMinio && policy !== null ? ONLY_ACLS_BLOCKED : null],
    ['BucketPolicy', policy],
  ]);
  for (const [name, pattern, note] of LEFT_OUT)
    if (pattern.test((await orNote(name)) ?? '')) notes.push(note);
  const quotaCall = { bucket: 'minio', key: 'admin/v3/get-bucket-quota', query: { bucket } };
  const quota = source.isMinio ? await orNote('quota', source.find(quotaCall, signal)) : null;
  const [, quotaBytes] = /"(?:quota|size)":([1-9]\d{0,14})\b/.exec(quota ?? '') ?? [];
  return { documents, quotaBytes: quotaBytes === undefined ? null : Number(quotaBytes), notes };
}

function noteExclusions(notes: string[]): (versioning: string | null) => string | null {
  return (versioning) => {
    if (/<ExcludedPrefixes>|<ExcludeFolders>true/.test(versioning ?? ''))
      notes.push('versioning also applies to the excluded prefixes and folders');
    return versioning;
  };
}

function policyOf(
  text: string | null,
  { bucket, source, notes }: { bucket: string; source: SourceStore; notes: string[] },
): string | null {
  if (text === null || !source.isMinio) return text;
  const translated = translateMinioBucketPolicy(text, bucket);
  notes.push(...translated.notes.map(({ problem }) => `the policy: ${problem}`));
  return translated.policy ?? null;
}

/** Probes MinIO with a made-up CORS origin. Returns `OPEN_CORS` if it is allowed, or null. */
async function minioCors(
  source: SourceStore,
  bucket: string,
  signal: AbortSignal,
  notes: string[],
) {
  const call = { method: 'HEAD', bucket, headers: { origin: FOREIGN_ORIGIN } } as const;
  const { headers } = await source.send(call, signal);
  if (headerOf(headers, 'access-control-allow-origin') !== undefined) return OPEN_CORS;
  notes.push('the origins that MinIO allows are left out; put a CORS rule');
  return null;
}

function encryptionOf(document: string | null, notes: string[]): string | null {
  const algorithm = textOf(document ?? '', 'SSEAlgorithm');
  if (algorithm.startsWith('aws:kms')) notes.push('the default encryption is SSE-S3, not SSE-KMS');
  return algorithm === '' ? null : SSE_S3;
}

/** Keeps only the fully supported lifecycle rules: part of a rule might delete the wrong data. */
function lifecycleOf(document: string | null, notes: string[]): string | null {
  const rules = elementsOf(document ?? '', 'Rule').flatMap(({ content: rule }) => {
    const reason = whyNotFollowed(rule);
    if (reason !== null)
      notes.push(`the lifecycle rule ${textOf(rule, 'ID')} is left out: ${reason}`);
    return reason === null ? xml('Rule', '', [rule]) : [];
  });
  return rules.length === 0 ? null : xml('LifecycleConfiguration', '', rules);
}

function whyNotFollowed(rule: string): string | null {
  const [, own] = /<(ExpiredObjectAllVersions|DelMarkerExpiration)>/.exec(rule) ?? [];
  if (own !== undefined) return `only MinIO has ${own}`;
  const tiers = elementsOf(rule, 'StorageClass').map(({ content }) => content);
  const classes: readonly string[] = [...TRANSITION_CLASSES];
  if (tiers.some((name) => !classes.includes(name))) return 'it moves versions to a remote tier';
  const expiration = textOf(rule, 'NoncurrentVersionExpiration');
  if (expiration !== '' && !/<NoncurrentDays>[1-9]/.test(expiration)) return 'it names no days';
  if (Number(textOf(rule, 'NewerNoncurrentVersions')) > NEWER_VERSIONS_MAX)
    return `it keeps more than ${NEWER_VERSIONS_MAX} versions`;
  const isByTag = rule.includes('<ExpiredObjectDeleteMarker>true') && rule.includes('<Tag>');
  return isByTag ? 'it expires delete markers by a tag' : null;
}

/** Returns `<name><inner>content</inner></name>`, without the inner tags if `inner` is ''. */
function xml(name: string, inner: string, content: readonly string[]): string {
  return `<${name}>${inner === '' ? content.join('') : xml(inner, '', content)}</${name}>`;
}
