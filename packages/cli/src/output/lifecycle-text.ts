import type { LifecycleStatus, PreviewLine } from '@azimuth/admin';
import { counted, lookUp } from '@azimuth/common';
import type { LifecycleProgress } from '@azimuth/records';

import { renderBytes, renderColumns } from './table';
import type { Columns } from './table';

const SHOWN_MAX = 10;
const COLUMNS: Columns<LifecycleStatus> = {
  'LIFECYCLE OF': ({ bucket }) => bucket,
  PASS: ({ state }) => state,
  LAG: ({ lagSeconds }) => `${Math.round(lagSeconds)} s`,
  VERSIONS: ({ progress }) => progress.versions,
  DELETED: ({ progress }) => lookUp(progress.actions, 'delete') ?? 0,
  HIDDEN: ({ progress }) => lookUp(progress.actions, 'add-marker') ?? 0,
  MOVED: ({ progress }) => lookUp(progress.actions, 'transition') ?? 0,
  ABORTED: ({ progress }) => lookUp(progress.actions, 'abort-upload') ?? 0,
  FAILED: ({ progress }) => lookUp(progress.actions, 'failed') ?? 0,
  'AWAIT COPY': ({ progress }) => lookUp(progress.actions, 'awaits-copy') ?? 0,
};

/** The lifecycle section of `azimuth status`; empty when no bucket has rules. */
export function renderLifecycle(statuses: readonly LifecycleStatus[]): string[] {
  if (statuses.length === 0) return [];
  const failedOf = ({ progress }: LifecycleStatus): number =>
    lookUp(progress.actions, 'failed') ?? 0;
  const worstFirst = statuses.toSorted(
    (a, b) => failedOf(b) - failedOf(a) || b.lagSeconds - a.lagSeconds,
  );
  return [
    ...renderColumns(worstFirst.slice(0, SHOWN_MAX), COLUMNS),
    ...renderRest(statuses, 'bucket'),
    ...renderMassExpiries(statuses),
    '',
  ];
}

export function renderMassExpiries(statuses: readonly LifecycleStatus[]): string[] {
  const warnings = statuses.flatMap(({ bucket, massExpiry }) =>
    massExpiry === null ? [] : describeMassExpiry(bucket, massExpiry),
  );
  return [...warnings.slice(0, SHOWN_MAX), ...renderRest(warnings, 'warning')];
}

function renderRest({ length }: readonly unknown[], noun: string): string[] {
  const hidden = counted(length - SHOWN_MAX, `more ${noun}`);
  return length > SHOWN_MAX ? [`and ${hidden}; --json has all`] : [];
}

export function describeMassExpiry(
  bucket: string,
  { bytes, expiringBytes, leadingRule }: LifecycleProgress,
): string {
  return (
    `warning: lifecycle rules expire more than half of ${bucket} in one pass: ` +
    `${renderBytes(expiringBytes)} of ${renderBytes(bytes)}; see rule ${JSON.stringify(leadingRule.id)}`
  );
}

export function describePreview({ when, action, key, id, rule }: PreviewLine): string {
  const cause = rule === '' ? 'by its storage class' : `by rule ${JSON.stringify(rule)}`;
  return `${when.padEnd(24)}  ${action}  ${JSON.stringify(key)} ${id}  ${cause}`;
}
