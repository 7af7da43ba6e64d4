import type { AccessTier, BucketRecord, VersionHead } from '@azimuth/records';

import type { ObjectFilter } from '../object-filter';
import { storedConfiguration } from '../stored-configuration';
import { midnightAfter } from './days';
import { INTELLIGENT_TIERING, TRANSITION_BYTES_MIN } from './storage-class';

const PREFIX = 'intelligent-tiering/';

/** Objects move to `tier` after `days` without a read. */
export interface TierRule {
  readonly filter: ObjectFilter;
  readonly tier: AccessTier;
  readonly days: number;
}

/**
 * The tier transitions that apply to every INTELLIGENT_TIERING object, without a configuration.
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/intelligent-tiering-overview.html
 */
const AUTOMATIC: readonly TierRule[] = [
  { filter: {}, tier: 'INFREQUENT_ACCESS', days: 30 },
  { filter: {}, tier: 'ARCHIVE_INSTANT_ACCESS', days: 90 },
];

/** An element of a configuration that is stored as its validated XML tree. */
interface StoredElement {
  readonly name: string;
  readonly text: string;
  readonly children: readonly StoredElement[];
}

/** The automatic tiers, and the archive tiers that the bucket's configurations turn on. */
export function tierRulesOf(bucket: BucketRecord): readonly TierRule[] {
  const configured = Object.keys(bucket.configurations)
    .filter((name) => name.startsWith(PREFIX))
    .map((name) => storedConfiguration(bucket, name) as StoredElement)
    .filter((root) => textOf(root, 'Status') === 'Enabled');
  return [...AUTOMATIC, ...configured.flatMap(rulesIn)];
}

function rulesIn(root: StoredElement): readonly TierRule[] {
  const tags = descendants(root, 'Tag').map(
    (tag) => [textOf(tag, 'Key'), textOf(tag, 'Value')] as const,
  );
  const filter = { prefix: textOf(root, 'Prefix'), tags: Object.fromEntries(tags) };
  return descendants(root, 'Tiering').map((tiering) => ({
    filter,
    tier: textOf(tiering, 'AccessTier') as AccessTier,
    days: Number(textOf(tiering, 'Days')),
  }));
}

function descendants({ children }: StoredElement, name: string): readonly StoredElement[] {
  return children.flatMap((child) => (child.name === name ? child : descendants(child, name)));
}

function textOf(parent: StoredElement, name: string): string {
  return descendants(parent, name)[0]?.text ?? '';
}

/** True if Intelligent-Tiering tracks this version's reads to choose its access tier. */
export function isMonitored({ storageClass, sizeBytes }: VersionHead): boolean {
  return storageClass === INTELLIGENT_TIERING && sizeBytes >= TRANSITION_BYTES_MIN;
}

/** Returns when a version's idle period starts: the midnight after its last recorded read. */
export function idleSinceMs(
  { lastModifiedMs, accessedMs = lastModifiedMs }: VersionHead,
  dayMs: number,
): number {
  return midnightAfter(accessedMs, 0, dayMs);
}
