/** The hash chain of the audit trail. Each process of a gateway writes a chain of its own. Pure. */
import { createHash } from 'node:crypto';

import { counted, jsonOf } from '@azimuth/common';
import * as z from 'zod';

const endSchema = z.object({ length: z.int().min(0), hash: z.string(), timeMs: z.number() });
const fileSchema = z.object({
  chain: z.object({ id: z.string(), previous: endSchema, droppedEvents: z.int() }),
  Records: z.array(z.unknown()),
});

/** The end of an audit log hash chain: its file count, and its last file's SHA-256 and time. */
export type ChainEnd = Readonly<z.infer<typeof endSchema>>;
export const EMPTY_CHAIN: ChainEnd = { length: 0, hash: '', timeMs: 0 };

/** The end of an audit log's hash chain, stored in the metadata to detect a truncated log. */
export interface ChainAnchor extends ChainEnd {
  readonly trailId: string;
  /** True once the gateway has closed this audit log hash chain. It stays false after a crash. */
  readonly isClosed: boolean;
  /** Echoes a counter in the audit log's settings, to prove that the gateway can still log. */
  readonly probe: number;
}

export interface TrailFile {
  readonly text: string;
  readonly end: ChainEnd;
}

/** Builds the next audit trail file of a hash chain from JSON-encoded events. */
export function nextTrailFile(
  chain: z.infer<typeof fileSchema>['chain'],
  records: readonly string[],
  timeMs: number,
): TrailFile {
  const text = `{"chain":${JSON.stringify(chain)},"Records":[${records.join(',')}]}`;
  return { text, end: { length: chain.previous.length + 1, hash: hashOf(text), timeMs } };
}

type NamedText = readonly [name: string, text: string];

/**
 * Finds missing or changed audit log files. Files may come in any order, and more than once.
 *
 * @param anchors the trusted end of each hash chain, by chain id
 * @param isExpected false for a file that may be missing, for example because it has expired.
 */
export async function verifyTrail(
  files: AsyncIterable<NamedText> | Iterable<NamedText>,
  anchors: ReadonlyMap<string, ChainEnd>,
  isExpected: (timeMs: number) => boolean = () => true,
): Promise<{ readonly events: number; readonly problems: readonly string[] }> {
  const problems: string[] = [];
  const found = new Map<string, { readonly name: string; readonly hash: string }>();
  const claims = [...anchors];
  const positionOf = (id: string, length: number): string => `file ${length} of chain ${id}`;
  let events = 0;
  for await (const [name, text] of files) {
    const { data } = jsonOf(fileSchema).safeParse(text);
    if (data === undefined) {
      problems.push(`${name} is not a file of the audit trail`);
      continue;
    }
    const { id, previous, droppedEvents } = data.chain;
    const [position, hash] = [positionOf(id, previous.length + 1), hashOf(text)];
    const twin = found.get(position);
    if (twin !== undefined) {
      if (twin.hash !== hash)
        problems.push(`${name} and ${twin.name} differ, but both are ${position}`);
      continue;
    }
    if (previous.length >= (anchors.get(id)?.length ?? 0))
      problems.push(`the cluster has no record of ${name}`);
    if (droppedEvents > 0)
      problems.push(`the gateway dropped ${counted(droppedEvents, 'event')} before ${name}`);
    found.set(position, { name, hash });
    claims.push([id, previous]);
    events += data.Records.length;
  }
  const broken = claims.flatMap(([id, { length, hash, timeMs }]) => {
    const file = found.get(positionOf(id, length));
    if (file !== undefined) return file.hash === hash ? [] : [`${file.name} was changed`];
    return length === 0 || !isExpected(timeMs)
      ? []
      : [`${positionOf(id, length)} from ${new Date(timeMs).toJSON()} is missing`];
  });
  return { events, problems: [...problems, ...broken] };
}

/**
 * Finds gateways that stopped writing the audit trail without a clean shutdown.
 *
 * @param anchors the last record that each gateway published about its hash chain of audit files.
 * @param probe a counter that is raised to test the gateways. Each working gateway copies it into
 *   its record, so a record with a lower value belongs to a stopped gateway.
 * @param isExpected false for a time outside the period being verified.
 */
export function findStops(
  anchors: ReadonlyMap<string, ChainAnchor>,
  probe: number,
  isExpected: (timeMs: number) => boolean = () => true,
): readonly string[] {
  const gatewayOf = (id: string): string => id.slice(0, id.lastIndexOf('-'));
  const latest = new Map(
    [...anchors]
      .sort(([, a], [, b]) => a.timeMs - b.timeMs)
      .map((each) => [gatewayOf(each[0]), each]),
  );
  const open = [...latest.values()].filter(([, { isClosed }]) => !isClosed);
  const stops = open
    .filter(([, anchor]) => anchor.probe < probe && isExpected(anchor.timeMs))
    .map(
      ([id, { timeMs }]) =>
        `chain ${id} has stopped after ${new Date(timeMs).toJSON()}: its gateway is down, or cannot deliver`,
    );
  const isRunning = open.some(([, anchor]) => anchor.probe >= probe);
  return stops.length > 0 || isRunning ? stops : ['the trail has stopped: no gateway writes it'];
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
