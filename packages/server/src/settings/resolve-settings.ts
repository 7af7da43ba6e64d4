/**
 * Merges and validates the settings from all sources at startup. Invalid or ineffective settings
 * are rejected, or only cause a warning if release 1.0 tolerated them; see decision 51.
 */
import { isDeepStrictEqual } from 'node:util';

import {
  environmentName,
  findSetting,
  invalidArgument,
  loadSources,
  parseSetting,
  traitsOf,
} from '@azimuth/common';
import type {
  ConfigSources,
  FileSystem,
  GivenSetting,
  LoadedSources,
  Logger,
} from '@azimuth/common';

import { ROLES } from '../roles';
import type { NodeRole } from '../roles';
import type { ServerConfig } from '../server-config';
import {
  derivedDefaults,
  isSettable,
  isShared,
  isUniform,
  isUnused,
  loadSchema,
  managedBy,
} from './settings-schema';
import type { SettingDefinition } from './settings-schema';

interface Setting extends SettingDefinition {
  /** The names under which the setting can be given, highest priority first. */
  readonly names: readonly string[];
  /** The operator's value and its origin; undefined when the default applies. */
  readonly given: GivenSetting | undefined;
  /** The raw value, before parsing and validation. */
  readonly input: unknown;
  readonly value: unknown;
  /** The validation errors. They never quote the value. */
  readonly errors: readonly string[];
  /** False if the setting belongs to a role that this server does not run. */
  readonly isActive: boolean;
}

/** A setting that the operator should change, although the server starts with it. */
export interface SettingWarning {
  readonly kind: 'unsafe' | 'ignored' | 'ambiguous' | 'invalid';
  readonly setting: string;
  readonly reason: string;
}

export interface Settings {
  readonly all: readonly Setting[];
  readonly warnings: readonly SettingWarning[];
}

/**
 * Finds and validates the value of each setting.
 *
 * @param server the top-level settings; null for a static node (one with a fixed `nodeId`)
 * @throws StoreError INVALID_ARGUMENT naming the settings that are unknown, invalid or not settable
 */
export async function resolveSettings(
  sources: ConfigSources,
  files: FileSystem,
  roles: readonly NodeRole[],
  server: ServerConfig | null,
): Promise<Settings> {
  const schema = await loadSchema();
  const { fileValues, flags = {} } = loadSources(sources, files);
  const loaded = { ...sources, fileValues: flatten(fileValues), flags: flatten(flags) };
  const unknown = Object.keys(loaded.fileValues).filter((name) => !definitionOf(schema, name));
  if (unknown.length > 0)
    throw invalidArgument(`unknown settings in ${sources.file ?? ''}: ${unknown.join(', ')}`);

  const defaults = server === null ? {} : derivedDefaults(server);
  const settable = schema.filter((each) => isSettable(each, server === null));
  const all = settable.map((definition): Setting => {
    const { name, section, key, field } = definition;
    const names = namesOf(definition, name in defaults);
    const isActive = section === null || roles.includes(section);
    // A server without the metadata role still runs a replica that it has, until that is removed.
    const isRead = isActive || section === 'metadata';
    const given = isRead ? findSetting(names, field, loaded, files) : undefined;
    const input = given === undefined ? defaults[name] : given.input;
    const { data: value, error } = parseSetting(field, input, files);
    const errors = (error?.issues ?? []).map(
      ({ path, message }) => `${[given?.name ?? key, ...path].join('.')}: ${message}`,
    );
    return { ...definition, names, given, input, value, errors, isActive };
  });

  const active = all.filter(({ isActive }) => isActive);
  const ignored = [
    ...ignoredSettings(schema, all, loaded),
    ...ignoredVariables(schema, all, loaded),
  ];
  const errors = new Set([
    ...ignored
      .filter(({ setting }) => hasRolePrefix(schema, setting))
      .map(({ setting, reason }) => `${setting}: ${reason}`),
    ...active.flatMap((each) => (server !== null && isTolerated(each) ? [] : each.errors)),
  ]);
  if (errors.size > 0) throw invalidArgument(`wrong settings: ${[...errors].join('; ')}`);
  const warnings = [...ignored, ...ambiguities(active), ...active.flatMap(risksOf)];
  return { all, warnings };
}

/** Returns a role's setting values by key, before its schema parses them and adds defaults. */
export function inputsOf({ all }: Settings, role: NodeRole): Record<string, unknown> {
  const inputs = all.filter(({ section, input }) => section === role && input !== undefined);
  return Object.fromEntries(inputs.map(({ key, input }) => [key, input]));
}

/** Warns of each bootstrap-only setting whose given value differs from its field in `cluster`. */
export function bootstrapWarnings({ all }: Settings, cluster: object): SettingWarning[] {
  return all.flatMap(({ name, key, field, given, value }) => {
    if (given === undefined || traitsOf(field).isBootstrapOnly !== true) return [];
    const actual: unknown = Reflect.get(cluster, key === 'profile' ? 'erasureProfile' : key);
    if (actual === undefined || isDeepStrictEqual(value, actual)) return [];
    const reason = `it applies only at bootstrap, and the cluster has ${JSON.stringify(actual)}`;
    return { kind: 'ignored', setting: name, reason };
  });
}

export function logWarnings(logger: Logger, warnings: readonly SettingWarning[]): void {
  for (const { kind, ...fields } of warnings) logger.warn(fields, `${kind} setting`);
}

/** `{ storage: { ip } }` → `{ 'storage.ip': ip }`. */
function flatten(values: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const entries = Object.entries(values).flatMap(([name, value]): [string, unknown][] => {
    const isSection = ROLES.some((role) => role === name) && typeof value === 'object';
    if (!isSection) return [[name, value]];
    return Object.entries(value ?? {}).map(([key, each]) => [`${name}.${key}`, each]);
  });
  return Object.fromEntries(entries);
}

function namesOf(definition: SettingDefinition, hasDerivedDefault: boolean): string[] {
  const { name, section, key } = definition;
  if (section === null || isUniform(definition)) return [key];
  return hasDerivedDefault ? [name] : [name, key];
}

function definitionOf(schema: readonly SettingDefinition[], name: string) {
  return schema.find((each) => each.name === name || each.key === name);
}

function hasRolePrefix(schema: readonly SettingDefinition[], nameOrVariable: string): boolean {
  return schema.some(
    ({ name, section }) =>
      section !== null && [name, environmentName(name)].includes(nameOrVariable),
  );
}

/**
 * True if an invalid value must not fail startup: for a metadata setting given without its
 * `metadata.` prefix. Release 1.0 validated those only on servers with a metadata replica, so
 * rejecting them could stop other servers from starting after an upgrade.
 */
function isTolerated({ section, key, given }: Setting): boolean {
  return section === 'metadata' && given?.name === key;
}

function ignoredSettings(
  schema: readonly SettingDefinition[],
  all: readonly Setting[],
  { fileValues, flags = {} }: LoadedSources,
): SettingWarning[] {
  const read = new Set(all.flatMap(({ names }) => names));
  return [...Object.entries(fileValues), ...Object.entries(flags)]
    .filter(([name, value]) => value != null && !read.has(name))
    .map(([name]) => ignore(name, definitionOf(schema, name)));
}

/** Warnings for `AZIMUTH_*` variables without effect. Not errors, as Kubernetes sets some. */
function ignoredVariables(
  schema: readonly SettingDefinition[],
  all: readonly Setting[],
  { env = {} }: LoadedSources,
): SettingWarning[] {
  const read = new Set(all.flatMap(({ names }) => names.map(environmentName)));
  const find = (variable: string) =>
    schema.find(({ name, key }) => [name, key].map(environmentName).includes(variable));
  return Object.keys(env)
    .filter((variable) => variable.startsWith('AZIMUTH_') && !read.has(variable))
    .map((variable) => ignore(variable, find(variable)));
}

function ignore(setting: string, definition: SettingDefinition | undefined): SettingWarning {
  return { kind: 'ignored', setting, reason: whyIgnored(definition) };
}

function whyIgnored(definition: SettingDefinition | undefined): string {
  if (definition === undefined) return 'no such setting';
  if (definition.section === null) return 'a static node does not have it';
  if (isUniform(definition)) return `all roles need the same value; set ${definition.key} instead`;
  if (isUnused(definition)) return 'this role does not use it';
  const source = managedBy(definition);
  if (source === undefined) return `set ${definition.name} instead`;
  return `the server derives it from the top-level setting ${source}`;
}

/** Warns of each setting that lacks a prefix such as `gateway.` and so matches several roles. */
function ambiguities(active: readonly Setting[]): SettingWarning[] {
  const unqualified = active.filter(({ key, given }) => given?.name === key && !isShared(key));
  return [...new Set(unqualified.map(({ key }) => key))].flatMap((setting) => {
    const names = unqualified.filter(({ key }) => key === setting).map(({ name }) => name);
    if (names.length === 1) return [];
    return { kind: 'ambiguous', setting, reason: `it sets ${names.join(' and ')}` };
  });
}

function risksOf({ name: setting, field, value, errors }: Setting): SettingWarning[] {
  if (errors.length > 0)
    return [{ kind: 'invalid', setting, reason: `its role cannot start: ${errors.join('; ')}` }];
  if (traitsOf(field).isUnsafe?.(value) !== true) return [];
  return [{ kind: 'unsafe', setting, reason: 'this value is for tests only' }];
}
