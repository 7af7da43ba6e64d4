/**
 * Returns the record without these fields. The others keep their order, because replicas must agree
 * on the bytes.
 */
export function withoutField<Record extends object, Field extends keyof Record>(
  record: Record,
  ...fields: readonly Field[]
): Omit<Record, Field> {
  return Object.fromEntries(
    Object.entries(record).filter(([name]) => !fields.includes(name as Field)),
  ) as unknown as Omit<Record, Field>;
}
