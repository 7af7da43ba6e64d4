/** Derives from policy statements which access a principal has to a bucket, for audits. Pure. */
import { matchesPattern } from '@azimuth/iam';
import type { Statement } from '@azimuth/iam';

/** Most conditions, denials and permissions boundaries that the audit lists for one grant. */
const LIMITS_MAX = 8;
const LABEL_LENGTH_MAX = 128;
const MORE_LIMITS = 'and more';

const ACTIONS = {
  list: ['ListBucket', 'ListBucketVersions'],
  read: ['GetObject', 'GetObjectVersion'],
  write: ['PutObject', 'ReplicateObject'],
  delete: [
    'DeleteObject',
    'DeleteObjectVersion',
    'ReplicateDelete',
    'PutLifecycleConfiguration',
    'DeleteBucket',
  ],
  administer: [
    'PutBucketPolicy',
    'DeleteBucketPolicy',
    'PutBucketAcl',
    'PutObjectAcl',
    'PutReplicationConfiguration',
  ],
};
export type Right = keyof typeof ACTIONS;
export const RIGHTS = Object.keys(ACTIONS) as Right[];
export const EVERYBODY = 'everybody';

export interface Reach {
  readonly who: string;
  /** The principal's account. Absent for everybody and for services. */
  readonly accountId?: string | undefined;
  /** The rights granted. Empty if the grant covers only actions that the audit does not track. */
  readonly rights: readonly Right[];
  readonly why: string;
  /** The policy conditions, denials and permissions boundaries that may restrict this grant. */
  readonly limits: readonly string[];
}

export function rightsOf({ action: { patterns, isNegated } }: Statement): readonly Right[] {
  return RIGHTS.filter((right) =>
    ACTIONS[right].some(
      (name) =>
        patterns.some((pattern) =>
          matchesPattern(pattern, `s3:${name.toLowerCase()}`, () => undefined),
        ) !== isNegated,
    ),
  );
}

export function conditionsOf({ conditions }: Statement): readonly string[] {
  return firstLimits(conditions.map(({ key }) => `a condition on ${truncateLabel(key)}`));
}

/** Deduplicates and shortens the list of restrictions that an access report shows for a grant. */
export function firstLimits(limits: readonly string[]): readonly string[] {
  const distinct = [...new Set(limits)];
  return distinct.length > LIMITS_MAX ? [...distinct.slice(0, LIMITS_MAX), MORE_LIMITS] : distinct;
}

/** Truncates a name taken from a policy, which could otherwise be as long as the policy. */
export function truncateLabel(label: string): string {
  return label.length > LABEL_LENGTH_MAX ? `${label.slice(0, LABEL_LENGTH_MAX)}…` : label;
}
