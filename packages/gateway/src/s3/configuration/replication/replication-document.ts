import {
  childrenNamed,
  childText,
  element,
  invalidArgument,
  invalidRequest,
  isBucketName,
  malformedXml,
  NO_TAGS,
  OBJECT_TAG_LIMIT,
  optionalElement,
  parseTagSet,
  STORAGE_CLASSES,
  tagElements,
  textAt,
  textElement,
  unimplementedElement,
  xmlDocument,
} from '@azimuth/s3-protocol';
import type {
  ReplicationConfiguration,
  ReplicationDestination,
  ReplicationRule,
  XmlElement,
  XmlFragment,
} from '@azimuth/s3-protocol';

import { nonEmpty } from '../../headers/object-headers';
import {
  ANY_TEXT,
  choice,
  elements,
  filter,
  LONG_TEXT,
  parseDocument,
  repeated,
  required,
  TAG,
  text,
  unimplemented,
} from '../element-shape';

const RULES_MAX = 1_000;
const ID_LENGTH_MAX = 255;
/** Limit on a rule's excluded prefixes and tags. S3 has none, but each write checks them all. */
const EXCLUSIONS_MAX = 100;
const PRIORITY_MAX = 2 ** 31 - 1;
/** The only threshold that S3 Replication Time Control allows. */
const MINUTES = 15;
const BUCKET_ARN_PREFIX = 'arn:aws:s3:::';

const SWITCH = text(/^(?:Enabled|Disabled)$/);
const STATUS = elements({ Status: required(SWITCH) });
const TIME = elements({ Minutes: required(text(/^-?\d{1,9}$/)) });

const DESTINATION = elements({
  Bucket: required(ANY_TEXT),
  Account: ANY_TEXT,
  StorageClass: ANY_TEXT,
  AccessControlTranslation: elements({ Owner: required(text(/^Destination$/)) }),
  EncryptionConfiguration: elements({
    ReplicaKmsKeyID: ANY_TEXT,
    UseSourceMultiRegionKey: unimplemented('Name a key of the destination in ReplicaKmsKeyID.'),
  }),
  ReplicationTime: elements({ Status: required(SWITCH), Time: required(TIME) }),
  Metrics: elements({ Status: required(SWITCH), EventThreshold: TIME }),
});

const OR = elements({ Prefix: repeated(ANY_TEXT), Tag: repeated(TAG) });
const NOT = choice({ Prefix: ANY_TEXT, Tag: TAG, Or: OR });

const RULE = elements({
  ID: LONG_TEXT,
  Priority: text(/^-?\d{1,10}$/),
  Prefix: ANY_TEXT,
  Filter: filter({ Not: NOT }),
  Status: required(SWITCH),
  SourceSelectionCriteria: elements({
    SseKmsEncryptedObjects: STATUS,
    ReplicaModifications: STATUS,
  }),
  ExistingObjectReplication: STATUS,
  Destination: required(DESTINATION),
  DeleteMarkerReplication: STATUS,
});

const CONFIGURATION = elements({
  Role: required(text(/^[^]{0,2048}$/)),
  Rule: required(RULE, Infinity),
});

/**
 * Parses the document of PutBucketReplication. A rule without an id gets one from `makeId`.
 *
 * @throws S3Error MalformedXML, InvalidRequest, InvalidArgument and InvalidTag as AWS;
 *   NotImplemented for unsupported replication options.
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/ErrorResponses.html#ReplicationErrorCodeList
 */
export function parseReplicationConfiguration(
  document: Uint8Array,
  makeId: () => string,
): ReplicationConfiguration {
  const root = parseDocument(document, 'ReplicationConfiguration', CONFIGURATION);
  const found = childrenNamed(root, 'Rule');
  if (found.length > RULES_MAX) {
    throw invalidRequest(
      `The number of replication rules must not exceed the allowed limit of ${RULES_MAX} rules.`,
    );
  }
  const version = schemaVersion(found);
  const rules = found.map((rule) => parseRule(rule, version, makeId));
  requireUnique(rules);
  return { role: childText(root, 'Role') ?? '', rules };
}

/**
 * Detects the replication schema version: in V2, every rule has a `Filter`.
 *
 * @throws S3Error MalformedXML for a mix of V1 and V2.
 */
function schemaVersion(rules: readonly XmlElement[]): 1 | 2 {
  const filtered = rules.filter((rule) => child(rule, 'Filter') !== ABSENT);
  if (filtered.length === 0) return 1;
  const isMixed = filtered.some((rule) => child(rule, 'Prefix') !== ABSENT);
  if (isMixed || filtered.length < rules.length) throw malformedXml();
  return 2;
}

function parseRule(rule: XmlElement, version: 1 | 2, makeId: () => string): ReplicationRule {
  const criteria = child(rule, 'SourceSelectionCriteria');
  if (criteria !== ABSENT && criteria.children.length === 0) {
    throw invalidRequest('SourceSelectionCriteria cannot be empty.');
  }
  const priority = childText(rule, 'Priority');
  const copiesDeleteMarkers = switchOf(rule, 'DeleteMarkerReplication') ?? null;
  const copiesReplicaModifications = switchOf(criteria, 'ReplicaModifications');
  const copiesKmsObjects = switchOf(criteria, 'SseKmsEncryptedObjects');
  requireSchema('Priority', priority !== null, version);
  requireSchema('DeleteMarkerReplication', copiesDeleteMarkers !== null, version);
  if (copiesReplicaModifications !== undefined && version === 1) {
    requireSchema('ReplicaModifications', true, version);
  }
  const { prefix, tags, excluded } = parseFilter(version === 1 ? rule : child(rule, 'Filter'));
  if (copiesDeleteMarkers === true && hasTags({ tags, excluded })) {
    throw invalidRequest(
      'Delete marker replication is not supported if any Tag filter is specified. Please refer to ' +
        'S3 Developer Guide for more information.',
    );
  }
  return {
    id: parseId(childText(rule, 'ID') ?? '') ?? makeId(),
    isEnabled: childText(rule, 'Status') === 'Enabled',
    priority: priority === null ? null : parsePriority(priority),
    prefix: prefix ?? '',
    isPrefixOmitted: prefix === null ? true : undefined,
    tags,
    excluded,
    destination: parseDestination(child(rule, 'Destination'), copiesKmsObjects),
    copiesDeleteMarkers,
    copiesReplicaModifications,
    copiesExistingObjects: parseExistingObjects(rule),
    copiesKmsObjects,
  };
}

/** Checks that the element `name` is present in a V2 replication rule, and absent in V1. */
function requireSchema(name: string, isStated: boolean, version: 1 | 2): void {
  if (isStated === (version === 2)) return;
  const rule = isStated ? 'cannot be used' : 'must be specified';
  throw invalidRequest(
    `${name} ${rule} for this version of Cross Region Replication configuration schema. Please ` +
      'refer to S3 Developer Guide for more information.',
  );
}

/** Parses the prefix, tags and exclusions of a V2 `Filter` or a V1 rule. */
function parseFilter(
  parent: XmlElement,
): Pick<ReplicationRule, 'tags' | 'excluded'> & { readonly prefix: string | null } {
  const and = child(parent, 'And');
  if (and !== ABSENT && and.children.length < 2) throw malformedXml();
  const conditions = and === ABSENT ? parent : and;
  const tags = childrenNamed(conditions, 'Tag');
  const keys = new Set(tags.map((tag) => childText(tag, 'Key')));
  if (keys.size < tags.length) throw invalidRequest('Duplicate Tag Keys are not allowed.');
  const set = { name: 'TagSet', text: '', children: tags };
  return {
    prefix: childText(conditions, 'Prefix'),
    tags: tags.length === 0 ? NO_TAGS : parseTagSet(set, OBJECT_TAG_LIMIT),
    excluded: parseNot(child(conditions, 'Not')),
  };
}

function parseNot(not: XmlElement): ReplicationRule['excluded'] {
  if (not === ABSENT) return undefined;
  const or = child(not, 'Or');
  const { children } = or === ABSENT ? not : or;
  if (children.length === 0) throw malformedXml();
  if (children.length > EXCLUSIONS_MAX) {
    throw invalidRequest(`A rule can exclude at most ${EXCLUSIONS_MAX} prefixes and tags.`);
  }
  const parseTag = (tag: XmlElement): [string, string][] =>
    Object.entries(parseTagSet({ name: 'TagSet', text: '', children: [tag] }, OBJECT_TAG_LIMIT));
  return {
    prefixes: children.filter(({ name }) => name === 'Prefix').map((prefix) => prefix.text),
    tags: children.filter(({ name }) => name === 'Tag').flatMap(parseTag),
    hasOr: or !== ABSENT,
  };
}

function hasTags({ tags, excluded }: Pick<ReplicationRule, 'tags' | 'excluded'>): boolean {
  return Object.keys(tags).length > 0 || (excluded?.tags.length ?? 0) > 0;
}

/** Validates a replication rule id. Returns null if it is empty. */
function parseId(id: string): string | null {
  if (id.length > ID_LENGTH_MAX) {
    throw invalidArgument(`Rule Id cannot be greater than ${ID_LENGTH_MAX}`, 'ID', id);
  }
  if (!/^[\x20-\x7e]*$/.test(id)) {
    throw invalidArgument('Rule ID must not contain non-ASCII characters.', 'ID', id);
  }
  return id === '' ? null : id;
}

function parsePriority(text: string): number {
  const priority = Number(text);
  if (priority >= 0 && priority <= PRIORITY_MAX) return priority;
  throw invalidRequest(`Priority must be between 0 and ${PRIORITY_MAX}.`);
}

function parseExistingObjects(rule: XmlElement): boolean | undefined {
  const copiesExistingObjects = switchOf(rule, 'ExistingObjectReplication');
  if (copiesExistingObjects !== true) return copiesExistingObjects;
  throw unimplementedElement(
    'ExistingObjectReplication',
    'An operator copies existing objects with "azimuth replication backfill".',
  );
}

/** Checks that rule ids and priorities are unique, even across destinations. */
function requireUnique(rules: readonly ReplicationRule[]): void {
  const ids = new Set<string>();
  const priorities = new Set<number>();
  for (const { id, priority } of rules) {
    if (ids.has(id)) throw invalidArgument('Rule Id must be unique', 'ID', id);
    ids.add(id);
    if (priority === null) continue;
    if (priorities.has(priority)) throw invalidRequest(`Found duplicate priority ${priority}.`);
    priorities.add(priority);
  }
}

function parseDestination(
  found: XmlElement,
  copiesKmsObjects: boolean | undefined,
): ReplicationDestination {
  const account = childText(found, 'Account') ?? undefined;
  if (account === '') {
    throw invalidArgument(
      'The <Account> element is empty. It must contain a valid account ID.',
      'Account',
      account,
    );
  }
  const overridesOwner = child(found, 'AccessControlTranslation') !== ABSENT;
  if (overridesOwner && account === undefined) {
    throw invalidRequest(
      'Account must be specified if the Owner in AccessControlTranslation has a value',
    );
  }
  return {
    kmsKeyId: parseKmsKey(found, copiesKmsObjects),
    bucket: parseBucketArn(childText(found, 'Bucket') ?? ''),
    account,
    storageClass: parseStorageClass(childText(found, 'StorageClass')),
    overridesOwner: overridesOwner ? true : undefined,
    ...parseMetrics(found),
  };
}

function parseBucketArn(arn: string): string {
  if (!arn.startsWith(BUCKET_ARN_PREFIX)) {
    throw invalidArgument('Invalid bucket ARN', 'Bucket', arn);
  }
  const bucket = arn.slice(BUCKET_ARN_PREFIX.length);
  if (isBucketName(bucket)) return bucket;
  throw invalidArgument('The specified bucket is not valid.', 'Bucket', arn);
}

function parseStorageClass(storageClass: string | null): string | undefined {
  if (storageClass === null) return undefined;
  if (!STORAGE_CLASSES.has(storageClass)) throw malformedXml();
  return storageClass;
}

/** Parses `ReplicaKmsKeyID`. Only the destination region can check that the key exists. */
function parseKmsKey(
  destination: XmlElement,
  copiesKmsObjects: boolean | undefined,
): string | undefined {
  const encryption = child(destination, 'EncryptionConfiguration');
  if (encryption !== ABSENT && copiesKmsObjects === undefined) {
    throw invalidRequest(
      'SseKmsEncryptedObjects must be specified if EncryptionConfiguration is present.',
    );
  }
  const keyId = nonEmpty(textAt(encryption, 'ReplicaKmsKeyID')) ?? undefined;
  if (copiesKmsObjects === true && keyId === undefined) {
    throw invalidRequest(
      'ReplicaKmsKeyID must be specified if SseKmsEncryptedObjects tag is present.',
    );
  }
  if (keyId === undefined || /^[\w:/-]+$/.test(keyId)) return keyId;
  throw invalidArgument('Invalid ReplicaKmsKeyID ARN.', 'ReplicaKmsKeyID', keyId);
}

/** Parses `Metrics` and `ReplicationTime`, which needs metrics with the same status. */
function parseMetrics(
  destination: XmlElement,
): Pick<ReplicationDestination, 'hasMetrics' | 'hasEventThreshold' | 'hasTimeControl'> {
  const hasTimeControl = switchOf(destination, 'ReplicationTime');
  const hasMetrics = switchOf(destination, 'Metrics');
  const time = child(child(destination, 'ReplicationTime'), 'Time');
  const threshold = child(child(destination, 'Metrics'), 'EventThreshold');
  if (hasTimeControl !== undefined && hasMetrics === undefined) {
    throw invalidRequest(
      'Replication destination must contain both ReplicationTime and Metrics or neither.',
    );
  }
  if (hasTimeControl !== undefined && hasTimeControl !== hasMetrics) {
    throw invalidRequest('ReplicationTime and ReplicationMetrics must have the same status.');
  }
  requireMinutes(time, 'ReplicationTime', 'Invalid time minute value');
  requireMinutes(threshold, 'ReplicationMetrics', 'Invalid event threshold minute value');
  if (hasTimeControl === true && threshold === ABSENT) {
    const message = 'ReplicationMetrics must contain an event threshold';
    throw invalidArgument(message, 'ReplicationMetrics', '');
  }
  const hasEventThreshold = threshold === ABSENT ? undefined : true;
  return { hasMetrics, hasEventThreshold, hasTimeControl };
}

function requireMinutes(found: XmlElement, name: string, message: string): void {
  const minutes = childText(found, 'Minutes');
  if (minutes !== null && Number(minutes) !== MINUTES) {
    throw invalidArgument(message, name, minutes);
  }
}

const ABSENT: XmlElement = { name: '', children: [], text: '' };

function child(parent: XmlElement, name: string): XmlElement {
  return parent.children.find((each) => each.name === name) ?? ABSENT;
}

/** Whether the child element `name` has the status `Enabled`. Undefined if it is absent. */
function switchOf(parent: XmlElement, name: string): boolean | undefined {
  const status = childText(child(parent, name), 'Status');
  return status === null ? undefined : status === 'Enabled';
}

/** Renders the document of GetBucketReplication, with exactly the elements that were put. */
export function renderReplicationConfiguration({ role, rules }: ReplicationConfiguration): string {
  const children = [textElement('Role', role), ...rules.map(renderRule)];
  return xmlDocument('ReplicationConfiguration', children);
}

function renderRule(rule: ReplicationRule): XmlFragment {
  const { id, priority, isEnabled, copiesReplicaModifications, copiesKmsObjects } = rule;
  const prefix = rule.isPrefixOmitted === true ? null : textElement('Prefix', rule.prefix);
  const criteria = [
    renderSwitch('SseKmsEncryptedObjects', copiesKmsObjects),
    renderSwitch('ReplicaModifications', copiesReplicaModifications),
  ];
  return element('Rule', [
    textElement('ID', id),
    optionalElement('Priority', priority),
    priority === null ? prefix : element('Filter', [renderFilter(prefix, rule)]),
    textElement('Status', statusOf(isEnabled)),
    criteria.every((each) => each === null) ? null : element('SourceSelectionCriteria', criteria),
    renderSwitch('ExistingObjectReplication', rule.copiesExistingObjects),
    renderDestination(rule.destination),
    renderSwitch('DeleteMarkerReplication', rule.copiesDeleteMarkers ?? undefined),
  ]);
}

function renderFilter(
  prefix: XmlFragment | null,
  { tags, excluded }: ReplicationRule,
): XmlFragment | null {
  const conditions = [prefix, ...tagElements(tags), renderNot(excluded)].filter(
    (each) => each !== null,
  );
  return conditions.length > 1 ? element('And', conditions) : (conditions[0] ?? null);
}

function renderNot(excluded: ReplicationRule['excluded']): XmlFragment | null {
  if (excluded === undefined) return null;
  const conditions = [
    ...excluded.prefixes.map((prefix) => textElement('Prefix', prefix)),
    ...excluded.tags.flatMap((tag) => tagElements(Object.fromEntries([tag]))),
  ];
  return element('Not', excluded.hasOr ? [element('Or', conditions)] : conditions);
}

function renderDestination(destination: ReplicationDestination): XmlFragment {
  const { bucket, account, storageClass, overridesOwner } = destination;
  const { hasTimeControl, hasMetrics, hasEventThreshold } = destination;
  const minutes = textElement('Minutes', MINUTES);
  return element('Destination', [
    textElement('Bucket', `${BUCKET_ARN_PREFIX}${bucket}`),
    optionalElement('Account', account ?? null),
    optionalElement('StorageClass', storageClass ?? null),
    overridesOwner === true
      ? element('AccessControlTranslation', [textElement('Owner', 'Destination')])
      : null,
    destination.kmsKeyId === undefined
      ? null
      : element('EncryptionConfiguration', [textElement('ReplicaKmsKeyID', destination.kmsKeyId)]),
    renderSwitch('ReplicationTime', hasTimeControl, element('Time', [minutes])),
    renderSwitch(
      'Metrics',
      hasMetrics,
      hasEventThreshold === true ? element('EventThreshold', [minutes]) : null,
    ),
  ]);
}

function renderSwitch(
  name: string,
  isEnabled: boolean | undefined,
  more: XmlFragment | null = null,
): XmlFragment | null {
  if (isEnabled === undefined) return null;
  return element(name, [textElement('Status', statusOf(isEnabled)), more]);
}

function statusOf(isEnabled: boolean): 'Enabled' | 'Disabled' {
  return isEnabled ? 'Enabled' : 'Disabled';
}
