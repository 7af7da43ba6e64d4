/**
 * True when all metadata nodes run state machine version `since` or later, so that its commands and
 * fields may be used. Absent settings, and those without `applyVersion`, count as version 0.
 */
export function hasApplyVersion(
  settings: { readonly applyVersion?: number | undefined } | null | undefined,
  since: number,
): boolean {
  return (settings?.applyVersion ?? 0) >= since;
}
