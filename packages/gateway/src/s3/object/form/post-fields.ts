import { Buffer } from 'node:buffer';

import type { SignedPolicy, SignedPolicyV2 } from '@azimuth/iam';
import {
  isEmptyHeader,
  changesEffect,
  checkFormSize,
  checkHeaderSection,
  checkKeyLength,
  headerText,
  invalidArgument,
  parseTaggingDocument,
  S3Error,
  TAGGING_HEADER,
} from '@azimuth/s3-protocol';
import type { Headers, PostFormReader } from '@azimuth/s3-protocol';

import { CONTENT_HEADERS } from '../../headers/object-headers';

export type FormFields = ReadonlyMap<string, string>;

const FILENAME_VARIABLE = '${filename}';

/**
 * Reads a POST form's fields up to the file, and leaves the reader there. Later fields are ignored
 * (G-12). Expands `${filename}` in field values to the file's name.
 *
 * @throws S3Error InvalidArgument for a missing file or a duplicate field; MalformedPOSTRequest;
 *   MaxPostPreDataLengthExceededError if the fields are too long, before or after expansion.
 */
export async function readFields(form: PostFormReader): Promise<FormFields> {
  const fields = new Map<string, string>();
  for (;;) {
    const part = await form.nextPart();
    if (part === null) throw wrongFileCount(0);
    const name = part.name.toLowerCase();
    if (name === 'file') return expanded(fields, part.filename ?? '');
    // With two values of one name, the policy could check one and the object could get the other.
    if (fields.has(name)) throw invalidArgument('This field may be given only once', name, '');
    fields.set(name, await form.readText());
  }
}

/** Skips the fields after the file. @throws S3Error InvalidArgument for a second file. */
export async function passRest(form: PostFormReader): Promise<void> {
  for (;;) {
    const part = await form.nextPart();
    if (part === null) return;
    if (part.name.toLowerCase() === 'file') throw wrongFileCount(2);
  }
}

function wrongFileCount(count: number): S3Error {
  const message = 'POST requires exactly one file upload per request.';
  return invalidArgument(message, 'file', String(count));
}

/**
 * Replaces `${filename}`. Some browsers send a whole path, of which only the last part is used.
 *
 * @throws S3Error MaxPostPreDataLengthExceededError: a long name that replaces many variables could
 *   make a small form larger than our memory.
 */
function expanded(fields: FormFields, path: string): FormFields {
  const filename = path.slice(Math.max(path.lastIndexOf('/'), path.lastIndexOf('\\')) + 1);
  const result = new Map<string, string>();
  let length = 0;
  for (const [name, value] of fields) {
    const pieces = name === 'policy' ? [value] : value.split(FILENAME_VARIABLE);
    length += value.length + (pieces.length - 1) * filename.length;
    checkFormSize(length);
    result.set(name, pieces.join(filename));
  }
  return result;
}

/** Returns the form's object key. @throws S3Error InvalidArgument, KeyTooLongError */
export function requireFormKey(fields: FormFields): string {
  const key = requireField(fields, 'key');
  if (key === '') {
    throw invalidArgument('User key must have a length greater than 0.', 'key', '');
  }
  checkKeyLength(key);
  return key;
}

function requireField(fields: FormFields, name: string): string {
  const value = fields.get(name.toLowerCase());
  if (value !== undefined) return value;
  throw invalidArgument(
    `Bucket POST must contain a field named '${name}'.  If it is specified, please check the ` +
      'order of the fields.',
    name,
    '',
  );
}

const SIGNING_FIELDS = [
  'policy',
  'x-amz-algorithm',
  'x-amz-credential',
  'x-amz-date',
  'x-amz-signature',
] as const;

/**
 * The signature fields of the form; null for an anonymous form, which has none of them.
 *
 * @throws S3Error InvalidArgument when only some of them are present.
 */
export function signedPolicyOf(fields: FormFields): SignedPolicy | SignedPolicyV2 | null {
  const sessionToken = fields.get('x-amz-security-token') ?? null;
  if (fields.has('awsaccesskeyid') || fields.has('signature')) {
    return {
      policy: requireField(fields, 'policy'),
      accessKeyId: requireField(fields, 'AWSAccessKeyId'),
      signature: requireField(fields, 'signature'),
      sessionToken,
    };
  }
  if (!SIGNING_FIELDS.some((name) => fields.has(name))) return null;
  return {
    policy: requireField(fields, 'policy'),
    algorithm: requireField(fields, 'X-Amz-Algorithm'),
    credential: requireField(fields, 'X-Amz-Credential'),
    timestamp: requireField(fields, 'X-Amz-Date'),
    signatureHex: requireField(fields, 'X-Amz-Signature'),
    sessionToken,
  };
}

const NO_HEADER_FIELDS: ReadonlySet<string> = new Set([...SIGNING_FIELDS, 'x-amz-security-token']);

/**
 * Converts the form fields to the headers of an equal PUT. The UTF-8 bytes of a text become one
 * character each, as in real headers.
 *
 * @throws S3Error as parsing the `tagging` document; InvalidArgument for a line end, and for
 *   two fields that contradict each other; RequestHeaderSectionTooLarge.
 */
export function headersOfForm(fields: FormFields, request: Headers): Headers {
  const headers = new Map<string, string>();
  let sizeBytes = 0;
  const expectedOwner = request.get('x-amz-expected-bucket-owner');
  if (expectedOwner !== undefined) headers.set('x-amz-expected-bucket-owner', expectedOwner);
  for (const [name, value] of fields) {
    const isHeader = CONTENT_HEADERS.has(name) || name.startsWith('x-amz-') || changesEffect(name);
    if (!isHeader || NO_HEADER_FIELDS.has(name)) continue;
    const text = headerText(name, value);
    sizeBytes += name.length + text.length;
    headers.set(name, text);
  }
  checkHeaderSection(sizeBytes);
  for (const [name, value] of headersOfOwnFields(fields)) {
    if ((headers.get(name) ?? value) !== value) {
      throw invalidArgument('Another field of the form contradicts this one', name, value);
    }
    headers.set(name, value);
  }
  return headers;
}

/** The fields `acl` and `tagging`, which only forms have, as headers. */
function* headersOfOwnFields(fields: FormFields): Generator<readonly [string, string]> {
  const acl = fields.get('acl');
  if (acl !== undefined) yield ['x-amz-acl', acl];
  const tagging = fields.get('tagging') ?? '';
  if (tagging === '') return;
  const tags = parseTaggingDocument(Buffer.from(tagging, 'utf8'));
  yield [TAGGING_HEADER, new URLSearchParams(tags).toString()];
}

/**
 * Rejects HTTP headers that would affect the object, unless they repeat a form field (G-17). The
 * signed POST policy covers only the fields.
 *
 * @throws S3Error NotImplemented
 */
export function refuseOutsideForm(request: Headers, form: Headers): void {
  for (const [name, value] of request) {
    // The Content-MD5 header covers the whole form, whereas the form field covers the file.
    if (name === 'content-md5') continue;
    if (!changesEffect(name) || isEmptyHeader(name, value) || form.get(name) === value) continue;
    throw new S3Error('NotImplemented', { Header: name });
  }
}
