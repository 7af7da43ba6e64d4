import type { Violation } from './recorder';

/** A known defect. It excuses only these rules, and only in a run that has provoked it. */
interface ExpectedFailure {
  readonly name: string;
  /** The coverage counter that records its precondition. */
  readonly after: string;
  readonly rules: readonly string[];
  readonly detail?: RegExp;
}

export const FENCED_IN_INTERIM_GROUP = 'fenced disk in a cluster that began in one zone';

/** Each has a row in docs/simulation.md. */
const EXPECTED_FAILURES: readonly ExpectedFailure[] = [
  {
    name: 'replacement-waits-for-garbage',
    after: FENCED_IN_INTERIM_GROUP,
    rules: [
      'the advice of status leads to a healthy cluster',
      'a cluster in three zones survives one',
    ],
    detail: /: degraded(\ndisk \w+ of \S+ is fenced;.*)+$/,
  },
];

/** Returns the name of the known defect that explains a violation, if there is one. */
export function expectedFailureOf(
  violation: Violation | null,
  coverage: ReadonlyMap<string, number>,
): string | undefined {
  if (violation === null) return undefined;
  return EXPECTED_FAILURES.find(
    ({ after, rules, detail }) =>
      coverage.has(after) &&
      rules.includes(violation.rule) &&
      detail?.test(violation.detail) !== false,
  )?.name;
}
