import * as z from 'zod';

type Field = z.core.$ZodType;

/** What the schema records about a setting, beside its type and default. */
interface SettingTraits {
  readonly isRedacted?: boolean;
  readonly isBootstrapOnly?: boolean;
  isUnsafe?(value: unknown): boolean;
}

const registry = z.registry<SettingTraits>();

/** Returns the flags set on exactly this schema, not those inside a wrapper like `.optional()`. */
export function traitsOf(field: Field): SettingTraits {
  return registry.get(field) ?? {};
}

/** Marks a setting that is or contains a secret, so that its value is never printed. */
export function redacted<Type extends Field>(field: Type): Type {
  return mark(field, { isRedacted: true });
}

/** Marks a setting that is read only when the cluster bootstraps. */
export function bootstrapOnly<Type extends Field>(field: Type): Type {
  return mark(field, { isBootstrapOnly: true });
}

/** Marks a setting as unsafe for production. A server warns if `isUnsafe(value)` is true. */
export function unsafe<Type extends Field>(
  field: Type,
  isUnsafe: (value: z.output<Type>) => boolean = Boolean,
): Type {
  return mark(field, { isUnsafe });
}

function mark<Type extends Field>(field: Type, traits: SettingTraits): Type {
  registry.add(field, { ...traitsOf(field), ...traits });
  return field;
}
