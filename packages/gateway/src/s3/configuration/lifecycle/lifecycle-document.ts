import type { Random } from '@azimuth/common';
import {
  childrenNamed,
  childText,
  DAY_MS,
  element,
  invalidArgument,
  invalidRequest,
  isoDate,
  malformedXml,
  NO_TAGS,
  optionalElement,
  parseIsoDate,
  parseXml,
  requireRoot,
  tagElements,
  textElement,
  TRANSITION_CLASSES,
  xmlDocument,
} from '@azimuth/s3-protocol';
import type { LifecycleRule, LifecycleStep, XmlElement, XmlFragment } from '@azimuth/s3-protocol';

import {
  ANY_TEXT,
  choice,
  elements,
  filter,
  INTEGER,
  LONG_TEXT,
  repeated,
  required,
  requireShape,
  text,
} from '../element-shape';

const ROOT = 'LifecycleConfiguration';
const BOOLEAN = text(/^\s*(?:true|false)\s*$/);
const CLASS = required(text(new RegExp(`^(?:${TRANSITION_CLASSES.join('|')})$`)));
const NONCURRENT = { NoncurrentDays: INTEGER, NewerNoncurrentVersions: INTEGER };
const countMax = TRANSITION_CLASSES.length;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_LifecycleRule.html */
const RULE = elements({
  ID: LONG_TEXT,
  Status: required(text(/^(?:Enabled|Disabled)$/)),
  Prefix: ANY_TEXT,
  Filter: filter({ ObjectSizeGreaterThan: INTEGER, ObjectSizeLessThan: INTEGER }),
  Expiration: choice({ Days: INTEGER, Date: ANY_TEXT, ExpiredObjectDeleteMarker: BOOLEAN }),
  Transition: repeated(elements({ Days: INTEGER, Date: ANY_TEXT, StorageClass: CLASS }), countMax),
  NoncurrentVersionExpiration: elements(NONCURRENT),
  NoncurrentVersionTransition: repeated(elements({ ...NONCURRENT, StorageClass: CLASS }), countMax),
  AbortIncompleteMultipartUpload: elements({ DaysAfterInitiation: required(INTEGER) }),
});
const RULES_MAX = 1_000;
/** Counts of days are 32-bit integers in the API. */
const DAYS_MAX = 2 ** 31 - 1;
const GENERATED_ID_BYTES = 18;

/**
 * Reads the rules of a lifecycle configuration (L-1 to L-5). `checkLifecycleRules` checks whether
 * their parts fit together.
 *
 * @throws S3Error MalformedXML, InvalidArgument, InvalidRequest
 */
export function parseLifecycleRules(document: Buffer, random: Random): readonly LifecycleRule[] {
  const root = parseXml(document);
  // Some SDKs name the root element `BucketLifecycleConfiguration`, so accept that too.
  if (root.name !== `Bucket${ROOT}`) requireRoot(root, ROOT);
  requireShape(root, elements({ Rule: required(RULE, RULES_MAX) }));
  return root.children.map((rule) => parseRule(rule, random));
}

function parseRule(rule: XmlElement, random: Random): LifecycleRule {
  const [expiration] = childrenNamed(rule, 'Expiration');
  const [abort] = childrenNamed(rule, 'AbortIncompleteMultipartUpload');
  const removesMarkers = expiration && childText(expiration, 'ExpiredObjectDeleteMarker')?.trim();
  const steps = (...names: readonly string[]): readonly LifecycleStep[] =>
    names.flatMap((name) => childrenNamed(rule, name)).map(parseStep);
  return {
    id: childText(rule, 'ID') || random.bytes(GENERATED_ID_BYTES).toString('base64url'),
    isEnabled: childText(rule, 'Status') === 'Enabled',
    ...parseFilter(rule),
    current: removesMarkers === undefined ? steps('Transition', 'Expiration') : steps('Transition'),
    noncurrent: steps('NoncurrentVersionTransition', 'NoncurrentVersionExpiration'),
    removesMarkers: removesMarkers === undefined ? undefined : removesMarkers === 'true',
    abortDays: abort && parseDays(abort, 'DaysAfterInitiation'),
  };
}

/** Parses a rule's filter (L-2). It is mandatory, lest a forgotten one expire all objects. */
function parseFilter(rule: XmlElement): Pick<LifecycleRule, 'filter' | 'form'> {
  const [stated] = childrenNamed(rule, 'Filter');
  const prefix = childText(rule, 'Prefix');
  if (stated === undefined && prefix !== null) return { form: 'Prefix', filter: { prefix } };
  if (stated === undefined || prefix !== null) throw malformedXml();
  const [parts = stated] = childrenNamed(stated, 'And');
  const tags = childrenNamed(parts, 'Tag').map(
    (tag) => [childText(tag, 'Key') ?? '', childText(tag, 'Value') ?? ''] as const,
  );
  if (new Map(tags).size < tags.length) throw invalidRequest('Duplicate Tag Keys are not allowed.');
  return {
    form: parts === stated ? 'Filter' : 'And',
    filter: {
      prefix: childText(parts, 'Prefix') ?? undefined,
      tags: tags.length === 0 ? undefined : Object.fromEntries(tags),
      largerThan: numberOf(parts, 'ObjectSizeGreaterThan'),
      smallerThan: numberOf(parts, 'ObjectSizeLessThan'),
    },
  };
}

function parseStep(action: XmlElement): LifecycleStep {
  const days = parseDays(action, 'Days') ?? parseDays(action, 'NoncurrentDays');
  const date = childText(action, 'Date')?.trim();
  if ((days === undefined) === (date === undefined)) throw malformedXml();
  return {
    storageClass: childText(action, 'StorageClass') ?? undefined,
    days,
    dateMs: date === undefined ? undefined : parseMidnight(date),
    keeps: numberOf(action, 'NewerNoncurrentVersions'),
  };
}

/** Parses a lifecycle action's day count. Only a transition may have 0 days (L-4). */
function parseDays(action: XmlElement, name: string): number | undefined {
  const days = numberOf(action, name);
  if (days === undefined) return undefined;
  if (days > DAYS_MAX) throw malformedXml();
  const isTransition = action.name.endsWith('Transition');
  if (days >= (isTransition ? 0 : 1)) return days;
  const message = isTransition
    ? `'${name}' in ${action.name} action must be nonnegative`
    : `'${name}' for ${action.name} action must be a positive integer`;
  throw invalidArgument(message, name, `${days}`);
}

/** Parses a lifecycle date, which must be midnight UTC (L-5). s3cmd omits the time. */
function parseMidnight(date: string): number {
  const timeMs = parseIsoDate(date) ?? parseIsoDate(`${date}Z`) ?? parseIsoDate(`${date}T00:00Z`);
  if (timeMs === null) throw malformedXml();
  if (timeMs % DAY_MS !== 0) throw invalidArgument("'Date' must be at midnight GMT", 'Date', date);
  return timeMs;
}

function numberOf(parent: XmlElement, name: string): number | undefined {
  const digits = childText(parent, name);
  return digits === null ? undefined : Number(digits);
}

export function renderLifecycleRules(rules: readonly LifecycleRule[]): string {
  return xmlDocument(ROOT, rules.map(renderRule));
}

function renderRule(rule: LifecycleRule): XmlFragment {
  const wrapped = (outer: string, name: string, value: number | boolean | undefined) =>
    value === undefined ? null : element(outer, [textElement(name, value)]);
  return element('Rule', [
    textElement('ID', rule.id),
    renderFilter(rule),
    textElement('Status', rule.isEnabled ? 'Enabled' : 'Disabled'),
    ...rule.current.map((step) => renderStep(step, '', 'Days')),
    wrapped('Expiration', 'ExpiredObjectDeleteMarker', rule.removesMarkers),
    ...rule.noncurrent.map((step) => renderStep(step, 'NoncurrentVersion', 'NoncurrentDays')),
    wrapped('AbortIncompleteMultipartUpload', 'DaysAfterInitiation', rule.abortDays),
  ]);
}

function renderFilter({
  form,
  filter: { prefix, tags, largerThan, smallerThan },
}: LifecycleRule): XmlFragment {
  if (form === 'Prefix') return textElement('Prefix', prefix ?? '');
  const parts = [
    optionalElement('Prefix', prefix ?? null),
    ...tagElements(tags ?? NO_TAGS),
    optionalElement('ObjectSizeGreaterThan', largerThan ?? null),
    optionalElement('ObjectSizeLessThan', smallerThan ?? null),
  ];
  return element('Filter', form === 'And' ? [element('And', parts)] : parts);
}

function renderStep(
  { storageClass, days, dateMs, keeps }: LifecycleStep,
  scope: string,
  daysName: string,
): XmlFragment {
  return element(scope + (storageClass === undefined ? 'Expiration' : 'Transition'), [
    optionalElement(daysName, days ?? null),
    optionalElement('Date', dateMs === undefined ? null : isoDate(dateMs)),
    optionalElement('NewerNoncurrentVersions', keeps ?? null),
    optionalElement('StorageClass', storageClass ?? null),
  ]);
}
