import { compareKeys } from '@azimuth/records';

import type { Headers } from './headers/headers';
import { splitQuery } from './query';
import { invalidArgument, S3Error } from './s3-error';
import { childrenOf, childText, malformedXml, parseXml, requireRoot } from './xml/xml-element';
import type { XmlElement } from './xml/xml-element';
import { element, textElement, xmlDocument } from './xml/xml-writer';
import type { XmlFragment } from './xml/xml-writer';

/** Key → value. Tags from an XML body keep their order; those from a header are sorted by key. */
export type ObjectTags = Readonly<Record<string, string>>;

export const OBJECT_TAGS_MAX = 10;

/** The maximum number of tags, and the error message for more. */
export interface TagLimit {
  readonly tagsMax: number;
  readonly message: string;
}

export const OBJECT_TAG_LIMIT: TagLimit = {
  tagsMax: OBJECT_TAGS_MAX,
  message: `Object tags cannot be greater than ${OBJECT_TAGS_MAX}`,
};
export const BUCKET_TAG_LIMIT: TagLimit = {
  tagsMax: 50,
  message: 'Bucket tag count cannot be greater than 50',
};
/** Maximum length of a tag key, in Unicode characters. */
const KEY_LENGTH_MAX = 128;
const VALUE_LENGTH_MAX = 256;
export const TAGGING_HEADER = 'x-amz-tagging';

/** Tag characters: https://docs.aws.amazon.com/AmazonS3/latest/userguide/object-tagging.html */
const ALLOWED = /^[\p{L}\p{Z}\p{N}_.:/=+\-@]*$/u;
const RESERVED_PREFIX = 'aws:';

type Tag = readonly [key: string, value: string];

export const NO_TAGS: ObjectTags = {};

/**
 * Reads `x-amz-tagging`: a URL query; null when absent or empty. The order of query
 * parameters has no meaning, so the tags are sorted by key.
 *
 * @throws S3Error InvalidArgument for broken encoding and duplicate keys, InvalidTag, BadRequest.
 */
export function parseTaggingHeader(headers: Headers): ObjectTags | null {
  const text = headers.get(TAGGING_HEADER);
  if (text === undefined || text === '') return null;
  const tags = splitQuery(text)
    .map(({ name, value }): Tag => [decodePart(name, text), decodePart(value, text)])
    .sort(([a], [b]) => compareKeys(a, b));
  if (new Set(tags.map(([key]) => key)).size < tags.length) throw malformedHeader(text);
  return checkedTags(tags, OBJECT_TAG_LIMIT);
}

function decodePart(part: string, header: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    throw malformedHeader(header);
  }
}

function malformedHeader(value: string): S3Error {
  return invalidArgument(
    "The header 'x-amz-tagging' shall be encoded as UTF-8 then URLEncoded URL query parameters " +
      'without tag name duplicates.',
    TAGGING_HEADER,
    value,
  );
}

/**
 * Reads `<Tagging><TagSet><Tag><Key/><Value/></Tag>…`.
 *
 * @throws S3Error MalformedXML, InvalidTag, BadRequest.
 */
export function parseTaggingDocument(
  document: Uint8Array,
  limit: TagLimit = OBJECT_TAG_LIMIT,
): ObjectTags {
  const root = requireRoot(parseXml(document), 'Tagging');
  const [set, another] = childrenOf(root, ['TagSet']);
  if (another !== undefined) throw malformedXml();
  return set === undefined ? NO_TAGS : parseTagSet(set, limit);
}

/** Reads the `<Tag>` elements in a `<TagSet>` or `<Tags>`. */
export function parseTagSet(set: XmlElement, limit: TagLimit): ObjectTags {
  const tags = childrenOf(set, ['Tag']).map(parseTag);
  if (new Set(tags.map(([key]) => key)).size < tags.length) {
    throw invalidTag('Cannot provide multiple Tags with the same key');
  }
  return checkedTags(tags, limit);
}

function parseTag(tag: XmlElement): Tag {
  childrenOf(tag, ['Key', 'Value']);
  const key = childText(tag, 'Key');
  const value = childText(tag, 'Value');
  if (key === null || value === null) throw malformedXml();
  return [key, value];
}

/** Checks the number of tags. @throws S3Error BadRequest when there are too many. */
export function checkTagCount(count: number, { tagsMax, message }: TagLimit): void {
  if (count > tagsMax) throw new S3Error('BadRequest', {}, { message });
}

/** Validates tag count, lengths and characters. @throws S3Error InvalidTag, BadRequest */
export function checkedTags(tags: readonly Tag[], limit: TagLimit): ObjectTags {
  checkTagCount(tags.length, limit);
  for (const [key, value] of tags) {
    if (key === '' || !isShort(key, KEY_LENGTH_MAX) || !ALLOWED.test(key)) {
      throw invalidTag('The TagKey you have provided is invalid', { TagKey: key });
    }
    if (key.toLowerCase().startsWith(RESERVED_PREFIX)) {
      throw invalidTag('System tags cannot be added/updated by requester', { TagKey: key });
    }
    if (!isShort(value, VALUE_LENGTH_MAX) || !ALLOWED.test(value)) {
      throw invalidTag('The TagValue you have provided is invalid', {
        TagKey: key,
        TagValue: value,
      });
    }
  }
  return Object.fromEntries(tags);
}

function isShort(text: string, lengthMax: number): boolean {
  return text.length <= lengthMax || Array.from(text).length <= lengthMax;
}

function invalidTag(message: string, detail: Readonly<Record<string, string>> = {}): S3Error {
  return new S3Error('InvalidTag', detail, { message });
}

export function taggingDocument(tags: ObjectTags): string {
  return xmlDocument('Tagging', [element('TagSet', tagElements(tags))]);
}

export function tagElements(tags: ObjectTags): readonly XmlFragment[] {
  return Object.entries(tags).map(([key, value]) =>
    element('Tag', [textElement('Key', key), textElement('Value', value)]),
  );
}
