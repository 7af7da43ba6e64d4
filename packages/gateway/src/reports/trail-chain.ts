/** The hash chain of the audit trail. Each process of a gateway writes a chain of its own. Pure. */
import { createHash } from 'node:crypto';

import { counted, jsonOf } from '@azimuth/common';
import * as z from 'zod';

const endSchema = z.object({ length: z.int().min(0), hash: z.string(), timeMs: z.number() });
const fileSchema = z.object({
  chain: z.object({ id: z.string(), previous: endSchema, droppedEvents: z.int() }),
  Records: z.array(z.unknown()),
});

/** The number of files of a chain, and the SHA-256 and the time of the last one. */
export type ChainEnd = Readonly<z.infer<typeof endSchema>>;
export const EMPTY_CHAIN: ChainEnd = { length: 0, hash: '', timeMs: 0 };

/** The end of a chain as the metadata keeps it. Without it, nobody would miss the last files. */
export interface ChainAnchor extends ChainEnd {
  readonly trailId: string;
  /** False while the gateway runs, and after its crash. */
  readonly isClosed: boolean;
}

export interface TrailFile {
  readonly text: string;
  readonly end: ChainEnd;
}

/** @param records in JSON */
export function nextTrailFile(
  chain: z.infer<typeof fileSchema>['chain'],
  records: readonly string[],
  timeMs: number,
): TrailFile {
  const text = `{"chain":${JSON.stringify(chain)},"Records":[${records.join(',')}]}`;
  return { text, end: { length: chain.previous.length + 1, hash: hashOf(text), timeMs } };
}

export interface TrailCheck {
  readonly events: number;
  readonly problems: readonly string[];
}

/**
 * Finds the files that are missing or changed. Files may come in any order, and more than once.
 *
 * @param isExpected false for a file that may be missing, for example because it has expired.
 */
export function verifyTrail(
  files: Iterable<readonly [name: string, text: string]>,
  anchors: ReadonlyMap<string, ChainEnd>,
  isExpected: (timeMs: number) => boolean = () => true,
): TrailCheck {
  const problems: string[] = [];
  const found = new Map<string, { readonly name: string; readonly hash: string }>();
  const claims = [...anchors];
  const placeOf = (id: string, length: number): string => `file ${length} of chain ${id}`;
  let events = 0;
  for (const [name, text] of files) {
    const { data } = jsonOf(fileSchema).safeParse(text);
    if (data === undefined) {
      problems.push(`${name} is not a file of the audit trail`);
      continue;
    }
    const { id, previous, droppedEvents } = data.chain;
    const [place, hash] = [placeOf(id, previous.length + 1), hashOf(text)];
    const twin = found.get(place);
    if (twin !== undefined) {
      if (twin.hash !== hash)
        problems.push(`${name} and ${twin.name} differ, but both are ${place}`);
      continue;
    }
    if (previous.length >= (anchors.get(id)?.length ?? 0))
      problems.push(`the cluster has no record of ${name}`);
    if (droppedEvents > 0)
      problems.push(`the gateway dropped ${counted(droppedEvents, 'event')} before ${name}`);
    found.set(place, { name, hash });
    claims.push([id, previous]);
    events += data.Records.length;
  }
  const broken = claims.flatMap(([id, { length, hash, timeMs }]) => {
    const file = found.get(placeOf(id, length));
    if (file !== undefined) return file.hash === hash ? [] : [`${file.name} was changed`];
    return length === 0 || !isExpected(timeMs)
      ? []
      : [`${placeOf(id, length)} from ${new Date(timeMs).toJSON()} is missing`];
  });
  return { events, problems: [...problems, ...broken] };
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
