import * as z from 'zod';

import { required } from './assert';
import type { FileSystem } from './files/file-system';
import { invalidArgument, StoreError } from './store-error';

/** Where configuration may come from, highest priority first. Keys are the schema's camelCase names. */
export interface ConfigSources {
  readonly flags?: Readonly<Record<string, unknown>>;
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** A JSON file; a missing one is an error. */
  readonly file?: string | undefined;
}

/** Where `file:` secrets are read. Set during `parseSetting`, as zod passes no context. */
let secretFiles: FileSystem | undefined;

/** A setting for {@link parseConfig}: a secret, or `file:PATH` for the content of a file. */
export const secretSchema = z.string().transform((text, context) => {
  if (!text.startsWith('file:')) return text;
  try {
    return readSecret(required(secretFiles, 'file system'), text);
  } catch {
    context.addIssue(`cannot read ${text}`);
    return z.NEVER;
  }
});

/** Returns the content of the file for `file:PATH`, and any other text as it is. */
export function readSecret(files: FileSystem, text: string): string {
  if (!text.startsWith('file:')) return text;
  return files.readFileSync(text.slice('file:'.length)).toString().trim();
}

/** The variable of a setting: `storage.diskPools` → `AZIMUTH_STORAGE_DISK_POOLS`. */
export function environmentName(name: string): string {
  return `AZIMUTH_${name.replace(/\.|(?=[A-Z])/g, '_').toUpperCase()}`;
}

/** A value that one of the sources has for a setting, before validation. */
export interface GivenSetting {
  readonly name: string;
  readonly origin: 'flag' | 'environment' | 'file';
  readonly input: unknown;
}

/** The configuration sources, with the settings file already parsed. */
export interface LoadedSources extends ConfigSources {
  readonly fileValues: Readonly<Record<string, unknown>>;
}

/** Parses the settings file, unless `fileValues` is given. @throws StoreError INVALID_ARGUMENT */
export function loadSources(sources: Partial<LoadedSources>, files: FileSystem): LoadedSources {
  const { file, fileValues = file === undefined ? {} : readSettings(files, file) } = sources;
  return { ...sources, fileValues: { ...fileValues } };
}

/** Looks a setting up: flag > environment > file. Within one source, the first of `names` wins. */
export function findSetting(
  names: readonly string[],
  field: z.core.$ZodType,
  { flags = {}, env = {}, fileValues }: LoadedSources,
  files: FileSystem,
): GivenSetting | undefined {
  const fromEnv = (name: string): unknown => {
    const text = env[environmentName(name)];
    return text === undefined ? undefined : valueOfText(text, field, files);
  };
  return [
    ...names.map((name) => ({ name, origin: 'flag' as const, input: flags[name] })),
    ...names.map((name) => ({ name, origin: 'environment' as const, input: fromEnv(name) })),
    ...names.map((name) => ({ name, origin: 'file' as const, input: fileValues[name] })),
  ].find(({ input }) => input !== undefined);
}

/**
 * Merges the sources (flag > environment > file > default), validates once, and freezes the result.
 *
 * @throws StoreError INVALID_ARGUMENT that names every refused setting. It never contains the
 *   value, which may be a secret.
 */
export function parseConfig<Shape extends z.ZodRawShape>(
  schema: z.ZodObject<Shape>,
  sources: ConfigSources,
  files: FileSystem,
): Readonly<z.infer<z.ZodObject<Shape>>> {
  const loaded = loadSources(sources, files);
  const merged = { ...loaded.fileValues };
  for (const [key, field] of Object.entries(schema.shape)) {
    const given = findSetting([key], field, loaded, files);
    if (given !== undefined) merged[key] = given.input;
  }
  const result = parseSetting(schema, merged, files);
  if (result.success) return Object.freeze(result.data);
  const refused = result.error.issues.map((issue) => `${issue.path.join('.')}: ${issue.message}`);
  throw invalidArgument(`wrong settings: ${refused.join('; ')}`);
}

/** Validates one value. Secrets of the form `file:PATH` are read from `files`. */
export function parseSetting<Field extends z.core.$ZodType>(
  field: Field,
  input: unknown,
  files: FileSystem,
): z.ZodSafeParseResult<z.output<Field>> {
  secretFiles = files;
  try {
    return z.safeParse(field, input);
  } finally {
    secretFiles = undefined;
  }
}

/**
 * Parses an environment variable as plain text, as JSON (`8388608`, `true`) or as a comma-separated
 * list. Returns the first result that the setting's schema accepts.
 */
function valueOfText(text: string, field: z.core.$ZodType, files: FileSystem): unknown {
  const asText = parseSetting(field, text, files);
  // Reject an empty variable: it would coerce to 0, which can disable a limit or grace period.
  if (asText.success) return text.trim() === '' && asText.data === 0 ? Number.NaN : text;
  const json = parseJson(text);
  const list = text.split(',').map((item) => item.trim());
  for (const value of [json, list]) {
    if (value !== undefined && parseSetting(field, value, files).success) return value;
  }
  // Invalid in every form. Return a number as such, so the error blames its range, not its type.
  return typeof json === 'number' ? json : text;
}

/** Parses JSON; undefined when the text is invalid. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function readSettings(files: FileSystem, path: string): Readonly<Record<string, unknown>> {
  let text: string;
  try {
    text = files.readFileSync(path).toString();
  } catch (error) {
    throw new StoreError(
      'INVALID_ARGUMENT',
      { reason: `cannot read the settings in ${path}` },
      error,
    );
  }
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch {
    // Drop the original error: its message quotes the file, which may hold secrets.
    throw invalidArgument(`the settings in ${path} are not valid JSON`);
  }
}
