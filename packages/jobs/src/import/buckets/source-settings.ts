/** Reads the settings of a bucket at the source, as documents that our operations take. */
import { translateMinioBucketPolicy } from '@azimuth/iam';
import { elementsOf, textOf, TRANSITION_CLASSES } from '@azimuth/s3-protocol';

import { headerOf, SourceError } from '../source/source-store';
import type { SourceStore } from '../source/source-store';

const FOREIGN_ORIGIN = 'https://import.invalid';
const NEWER_VERSIONS_MAX = 100;

/** What MinIO does by default. */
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
/** Their targets and accounts exist only at the source. */
const LEFT_OUT = [
  ['replication', /<Rule>/, 'replication rules are left out'],
  ['notification', /<Event>|<EventBridge/, 'event notifications are left out'],
  // MinIO has an example in a comment.
  ['logging', /^(?!.*<!--).*<TargetBucket>[^<]/s, 'access logging is left out'],
  ['acl', /<Grant>.*<Grant>/s, 'the grants of the ACL are left out'],
] as const;

/** The name of a setting in the operations of S3, without the verb. */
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
  /** In the order in which they must be put. Null when the source has none. */
  readonly documents: ReadonlyMap<SettingName, string | null>;
  readonly quotaBytes: number | null;
  readonly notes: readonly string[];
}

/**
 * A setting that the source does not show is absent, and has a note.
 *
 * @throws SourceError also when it hides the versioning or the Object Lock
 */
export async function readSettings(
  source: SourceStore,
  bucket: string,
  signal: AbortSignal,
): Promise<SourceSettings> {
  const notes: string[] = [];
  const ask = (name: string) => source.find({ bucket, query: { [name]: '' } }, signal);
  const orNote = (name: string, asked = ask(name)) =>
    asked.catch((error: unknown) => {
      if (!(error instanceof SourceError) || ![400, 403].includes(error.status)) throw error;
      notes.push(`the setting ${name} cannot be read: ${error.message}`);
      return null;
    });
  const status = textOf((await ask('versioning').then(noteExclusions(notes))) ?? '', 'Status');
  const lock = await ask('object-lock');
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
    // Another store may block public access for a whole account, where we cannot see it.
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

/** MinIO has one setting for all buckets, which S3 does not show. */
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

/** A rule that we cannot follow completely is left out completely, so that it deletes nothing. */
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

/** `content` is XML already. `inner` may be empty. */
function xml(name: string, inner: string, content: readonly string[]): string {
  return `<${name}>${inner === '' ? content.join('') : xml(inner, '', content)}</${name}>`;
}
