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

/** Set only during the synchronous `parseConfig`, because zod passes no context to a transform. */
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

/** `diskPaths` → `AZIMUTH_DISK_PATHS`. */
export function environmentName(key: string): string {
  return `AZIMUTH_${key.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`;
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
  const merged: Record<string, unknown> = {};
  if (sources.file !== undefined) {
    Object.assign(merged, readSettings(files, sources.file));
  }
  secretFiles = files;
  try {
    for (const [key, field] of Object.entries(schema.shape)) {
      const fromEnv = sources.env?.[environmentName(key)];
      if (fromEnv !== undefined) merged[key] = valueOfText(fromEnv, field);
      const fromFlag = sources.flags?.[key];
      if (fromFlag !== undefined) merged[key] = fromFlag;
    }
    const result = schema.safeParse(merged);
    if (result.success) return Object.freeze(result.data);
    const refused = result.error.issues.map((issue) => `${issue.path.join('.')}: ${issue.message}`);
    throw invalidArgument(`wrong settings: ${refused.join('; ')}`);
  } finally {
    secretFiles = undefined;
  }
}

/**
 * The environment has only text. Returns the first reading of it that the setting accepts: the text
 * itself, JSON such as `8388608` or `true`, or a list with commas.
 */
function valueOfText(text: string, field: z.core.$ZodType): unknown {
  const asText = z.safeParse(field, text);
  // `Number('')` is 0, but an empty variable is a slip, not a wish for no limit or no grace period.
  if (asText.success) return text.trim() === '' && asText.data === 0 ? Number.NaN : text;
  const json = parseJson(text);
  const list = text.split(',').map((item) => item.trim());
  for (const value of [json, list]) {
    if (value !== undefined && z.safeParse(field, value).success) return value;
  }
  // A number that is out of range gets a better error than its text would.
  return typeof json === 'number' ? json : text;
}

/** Undefined when the text is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Reads a JSON file of settings. @throws StoreError INVALID_ARGUMENT */
export function readSettings(files: FileSystem, path: string): Readonly<Record<string, unknown>> {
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
