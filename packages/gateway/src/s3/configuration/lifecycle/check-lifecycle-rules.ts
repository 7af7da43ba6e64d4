import { NEWER_VERSIONS_MAX } from '@azimuth/records';
import {
  DAY_MS,
  hasSizeFilter,
  invalidArgument,
  invalidRequest,
  isoDate,
  mayTransition,
} from '@azimuth/s3-protocol';
import type { LifecycleRule, LifecycleStep } from '@azimuth/s3-protocol';

const ID_LENGTH_MAX = 255;
/** Minimum days in an Infrequent Access class before the next transition (L-12). */
const IA_DAYS = 30;

/** XML element names for error messages. They differ for current and noncurrent versions. */
type Names = Readonly<Record<'days' | 'transition' | 'expiration', string>>;
const CURRENT: Names = { days: 'Days', transition: 'Transition', expiration: 'Expiration' };
const NONCURRENT: Names = {
  days: 'NoncurrentDays',
  transition: 'NoncurrentVersionTransition',
  expiration: 'NoncurrentVersionExpiration',
};

/** Checks that the parts of each rule agree. @throws S3Error InvalidArgument, InvalidRequest */
export function checkLifecycleRules(rules: readonly LifecycleRule[]): void {
  const ids = new Set<string>();
  for (const rule of rules) {
    const { id, current, noncurrent, removesMarkers, abortDays } = rule;
    if (id.length > ID_LENGTH_MAX)
      throw invalidArgument('ID length should not exceed allowed limit of 255', 'ID', id);
    if (ids.has(id))
      throw invalidArgument(
        'Rule ID must be unique. Found same ID for more than one rule',
        'ID',
        id,
      );
    ids.add(id);
    if (current.length + noncurrent.length === 0 && (removesMarkers ?? abortDays) === undefined) {
      throw invalidRequest('At least one action needs to be specified in a rule');
    }
    checkFilter(rule);
    checkKeptVersions(rule);
    checkSteps(current, CURRENT);
    checkSteps(noncurrent, NONCURRENT);
  }
}

/** Checks a rule's size range, and that its actions allow a tag or size filter (L-3, L-9, L-10). */
function checkFilter({ filter, removesMarkers, abortDays }: LifecycleRule): void {
  const { tags, largerThan = 0, smallerThan = Infinity } = filter;
  if (largerThan < 0 || largerThan >= smallerThan) {
    throw invalidRequest(
      "'ObjectSizeGreaterThan' must be nonnegative and less than 'ObjectSizeLessThan'.",
    );
  }
  if (tags === undefined && !hasSizeFilter(filter)) return;
  const part = tags === undefined ? 'Object Size' : 'Tags';
  if (abortDays !== undefined)
    throw invalidRequest(`AbortIncompleteMultipartUpload cannot be specified with ${part}.`);
  if (removesMarkers === true)
    throw invalidRequest(`ExpiredObjectDeleteMarker cannot be specified with ${part}.`);
}

/** Validates a lifecycle rule's `NewerNoncurrentVersions` (L-8). */
function checkKeptVersions({ noncurrent, form }: LifecycleRule): void {
  const name = 'NewerNoncurrentVersions';
  for (const { keeps } of noncurrent) {
    if (keeps === undefined) continue;
    if (form === 'Prefix')
      throw invalidRequest(`${name} element can only be used in Lifecycle V2.`);
    if (keeps < 1 || keeps > NEWER_VERSIONS_MAX) {
      throw invalidArgument(
        `'${name}' must be between 1 and ${NEWER_VERSIONS_MAX}`,
        name,
        `${keeps}`,
      );
    }
  }
}

/** Rejects actions that mix Date and Days, repeat a storage class or are misordered (L-4, L-12). */
function checkSteps(steps: readonly LifecycleStep[], names: Names): void {
  if (new Set(steps.map(({ days }) => days === undefined)).size > 1) {
    throw invalidRequest(
      "Found mixed 'Date' and 'Days' based Expiration and Transition actions in lifecycle rule",
    );
  }
  if (new Set(steps.map(({ storageClass }) => storageClass)).size < steps.length) {
    throw invalidRequest(
      `'StorageClass' must be different for '${names.transition}' actions in same 'Rule'`,
    );
  }
  for (const step of steps) {
    const { storageClass } = step;
    if (storageClass === undefined) continue;
    for (const other of steps) checkOrder({ ...step, storageClass }, other, names);
  }
}

/** If `then` expires or moves to a colder class, requires it to follow `first` (L-12, L-13). */
function checkOrder(
  first: LifecycleStep & { readonly storageClass: string },
  then: LifecycleStep,
  names: Names,
): void {
  const { storageClass } = then;
  if (storageClass !== undefined && !mayTransition(first, storageClass)) return;
  const gap = storageClass !== undefined && isInfrequent(first.storageClass) ? IA_DAYS : 1;
  if (dayOf(then) - dayOf(first) >= gap) return;
  const name = then.days === undefined ? 'Date' : names.days;
  const describe = (step: LifecycleStep): string =>
    step.storageClass === undefined
      ? `'${name}' in the ${names.expiration} action`
      : `'${name}' in the ${names.transition} action for StorageClass '${step.storageClass}'`;
  const relation = gap === 1 ? 'greater than' : `${gap} days more than`;
  const value = then.dateMs === undefined ? `${dayOf(then)}` : isoDate(then.dateMs);
  throw invalidArgument(`${describe(then)} must be ${relation} ${describe(first)}`, name, value);
}

function dayOf({ days, dateMs = 0 }: LifecycleStep): number {
  return days ?? dateMs / DAY_MS;
}

function isInfrequent(storageClass: string): boolean {
  return storageClass.endsWith('_IA');
}
