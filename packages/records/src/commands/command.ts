import { lookUp, StoreError } from '@azimuth/common';
import type { Dictionary } from '@azimuth/common';
import * as z from 'zod';

import { hasOnly, isCount } from '../field-checks';
import { count, hexId, name, text } from '../field-schemas';
import { INDEX_ARGS } from './index-commands';
import { isHexId, isPlainCommit } from './plain-commit';
import { ROOT_ARGS } from './root-commands';

/**
 * Format version of `Command`.
 *
 * Commands are deterministic: they see only the leader's timestamp in their log entry. They are
 * also idempotent by `commandId`: the state machine keeps results for `COMMAND_RETRY_WINDOW_MS`,
 * and rejects a command older than that with COMMAND_EXPIRED.
 */
export const COMMAND_VERSION = 1;
export const COMMAND_RETRY_WINDOW_MS = 5 * 60_000;
/** A commit rejects older blobs, because garbage collection may delete them as unreferenced. */
export const BLOB_COMMIT_AGE_MAX_MS = 12 * 3_600_000;
/** Minimum age for collecting an unreferenced blob. A younger one may still be committed. */
export const ORPHAN_AGE_MIN_MS = 24 * 3_600_000;

/** A command as it is proposed. The log entry adds the leader's time. */
export interface Command<Name extends string = string, Args = unknown> {
  readonly version: number;
  readonly name: Name;
  /** 32 random hexadecimal digits, the same for every retry. */
  readonly commandId: string;
  /** Time of the first attempt on the proposer's clock, in ms. */
  readonly issuedMs: number;
  readonly args: Args;
  /**
   * The target index group's latest split known to the proposer, identified by the total number of
   * index groups just after it. Detects commands that were routed by an outdated cluster map.
   */
  readonly split?: number;
}

/** The S3 request behind a command. The gateway adds it when notifications may need it. */
const request = z
  .strictObject({ operation: name, requestId: name, principalId: text, sourceIp: text })
  .optional();

const SCHEMAS: Readonly<Record<'root' | 'index', Dictionary<z.ZodType>>> = {
  root: ROOT_ARGS,
  index: Object.fromEntries(
    Object.entries<z.ZodObject>(INDEX_ARGS).map(([command, args]) => [
      command,
      args.extend({ request }),
    ]),
  ),
};

const envelope = z.strictObject({
  version: z.literal(COMMAND_VERSION),
  name: z.string(),
  commandId: hexId,
  issuedMs: count,
  args: z.unknown(),
  split: count.optional(),
});
const ENVELOPE_FIELDS = Object.keys(envelope.shape);

/**
 * Checks a command before it is logged. Every replica applies a logged command, today and at every
 * replay, so a logged command must never be able to stop a replica. Each field has a limit, and a
 * field that the schema does not know is refused.
 *
 * @throws StoreError INVALID_ARGUMENT with the names of the refused fields
 */
export function checkCommand(kind: 'root' | 'index', command: unknown): void {
  if (!isEnvelope(command)) checkShape(envelope, command);
  const { name: commandName, args } = command as { name: string; args?: unknown };
  if (kind === 'index' && commandName === 'CommitVersion' && isPlainCommit(args)) return;
  const schema = lookUp(SCHEMAS[kind], commandName);
  if (schema === undefined) throw new StoreError('INVALID_ARGUMENT', { command: commandName });
  checkShape(schema, args);
}

/** Fast check of a command's common fields. If it fails, the slower Zod schema decides. */
function isEnvelope(command: unknown): boolean {
  return (
    hasOnly(command, ENVELOPE_FIELDS) &&
    command['version'] === COMMAND_VERSION &&
    typeof command['name'] === 'string' &&
    isHexId(command['commandId']) &&
    isCount(command['issuedMs']) &&
    command['split'] === undefined
  );
}

function checkShape(schema: z.ZodType, value: unknown): void {
  const result = schema.safeParse(value);
  if (result.success) return;
  const fields = result.error.issues.map((issue) => `${issue.path.join('.')}: ${issue.code}`);
  throw new StoreError('INVALID_ARGUMENT', { fields: fields.slice(0, 10).join('; ') });
}
