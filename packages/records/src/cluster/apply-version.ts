/**
 * True when all metadata nodes have reached the apply version `since`, so that its commands and
 * fields may be used. Absent settings, and those without an apply version, count as version 0.
 */
export function hasApplyVersion(
  settings: { readonly applyVersion?: number | undefined } | null | undefined,
  since: number,
): boolean {
  return (settings?.applyVersion ?? 0) >= since;
}
