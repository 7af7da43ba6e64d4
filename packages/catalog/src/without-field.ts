/** Copies a record without these fields. Field order stays, as replicas must store equal bytes. */
export function withoutField<Record extends object, Field extends keyof Record>(
  record: Record,
  ...fields: readonly Field[]
): Omit<Record, Field> {
  return Object.fromEntries(
    Object.entries(record).filter(([name]) => !fields.includes(name as Field)),
  ) as unknown as Omit<Record, Field>;
}
