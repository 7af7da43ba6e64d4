/**
 * Returns a record's fields except `names`, including fields unknown to this release. Their order
 * is kept, because all Raft replicas must serialize the record to the same bytes.
 */
export function fieldsExcept(
  record: object,
  names: ReadonlySet<string>,
): Readonly<Record<string, unknown>> {
  const fields: Record<string, unknown> = {};
  for (const name of Object.keys(record)) {
    if (!names.has(name)) fields[name] = (record as Readonly<Record<string, unknown>>)[name];
  }
  return fields;
}
