/** Operations on the audit trail of S3, IAM, STS and KMS requests. */
import { isAbsolute } from 'node:path';

import { invalidArgument } from '@azimuth/common';
import { findStops, TRAIL_NAME, trailDocuments } from '@azimuth/jobs';
import type { ChainAnchor, TrailSettings } from '@azimuth/jobs';
import * as z from 'zod';

import { bucketNamed } from '../buckets/bucket-records';
import { notificationTargetNamed } from '../buckets/notification-operations';
import { reads, text, writes } from '../operation';
import type { Call, Fields } from '../operation';

/** How long gateways get to confirm that they write the audit trail. They poll every second. */
const PROBE_WAIT_MS = 10_000;

const TRAIL = {
  bucket: text.optional(),
  /** Destination directory on each gateway's machine. The remote admin API cannot change it. */
  directory: text.refine(isAbsolute, 'not an absolute path').optional(),
  /** Name of the event notification target to which the audit trail is sent. */
  target: text.optional(),
  dataEvents: z.enum(['none', 'writes', 'all']).default('none'),
};
const PERIOD = { sinceMs: z.number().default(0), untilMs: z.number().optional() };

export const TRAIL_OPERATIONS = {
  SetAuditTrail: writes(TRAIL, async (call, input) => {
    const destination = await destinationOf(call, input);
    await trailDocuments(call).settings.update(TRAIL_NAME, (present) => ({
      // `probe` is a counter that gateways echo to confirm that they write the audit trail. Start
      // it at the wall time, so that it exceeds any echo left over from a removed trail.
      probe: Math.max(Math.floor(call.clock.wallMs()), (present?.probe ?? 0) + 1),
      trailId: JSON.stringify(destination),
      destination,
      dataEvents: input.dataEvents,
    }));
  }),
  RemoveAuditTrail: writes({}, (call) =>
    trailDocuments(call).settings.update(TRAIL_NAME, () => null),
  ),
  /** Lists each audit log hash chain with its last known hash, so that truncation is detectable. */
  ListAuditTrailChains: reads({}, (call) => [...chainsOf(call)]),
  ProbeAuditTrail: writes(PERIOD, probeTrail),
};

async function destinationOf(
  call: Call,
  { bucket, directory, target }: Fields<typeof TRAIL>,
): Promise<TrailSettings['destination']> {
  if ([bucket, directory, target].filter((each) => each !== undefined).length > 1)
    throw invalidArgument('a trail has one destination');
  if (bucket !== undefined)
    return { bucket: { name: bucket, bucketId: (await bucketNamed(call, bucket)).bucketId } };
  if (directory !== undefined) {
    await requireSafeDirectory(call, directory);
    return { directory };
  }
  if (target === undefined) throw invalidArgument('pass --bucket, --directory or --target');
  await notificationTargetNamed(call, target);
  return { target };
}

async function requireSafeDirectory(call: Call, directory: string): Promise<void> {
  if (
    call.isRemote &&
    directory !== directoryOf(await trailDocuments(call).settings.read(TRAIL_NAME))
  )
    throw invalidArgument(
      'the admin API cannot choose a directory on the servers',
      'run it on a server, with --data, or pass --bucket or --target',
    );
  if (call.isReservedPath?.(directory) === true)
    throw invalidArgument(`${directory} is reserved for the data of this server`);
}

/** The fault that `azimuth status` shows if the audit directory overlaps the server's data. */
export function trailFaults(call: Call): readonly string[] {
  const directory = directoryOf(trailDocuments(call).settings.all().get(TRAIL_NAME) ?? null);
  if (directory === null || call.isReservedPath?.(directory) !== true) return [];
  return [
    `the audit trail is not written, because ${directory} is reserved for the data of this server; ` +
      'see "A trail in a directory" in docs/operations/audit.md',
  ];
}

function directoryOf(settings: TrailSettings | null): string | null {
  return settings !== null && 'directory' in settings.destination
    ? settings.destination.directory
    : null;
}

function chainsOf(call: Call): ReadonlyMap<string, ChainAnchor> {
  const { anchors, settings } = trailDocuments(call);
  const present = settings.all().get(TRAIL_NAME)?.trailId;
  return new Map([...anchors.all()].filter(([, { trailId }]) => trailId === (present ?? trailId)));
}

/**
 * Asks all gateways to confirm that they write the audit trail. Returns null if it is disabled.
 * Otherwise returns one message per gateway that stopped writing between `sinceMs` and `untilMs`.
 */
async function probeTrail(call: Call, { sinceMs, untilMs = Infinity }: Fields<typeof PERIOD>) {
  const { clock, view, signal } = call;
  const isExpected = (timeMs: number): boolean => timeMs >= sinceMs && timeMs <= untilMs;
  const settings = await trailDocuments(call).settings.update(
    TRAIL_NAME,
    (present) => present && { ...present, probe: present.probe + 1 },
  );
  if (settings === null) return null;
  const endMs = clock.monotonicMs() + PROBE_WAIT_MS;
  for (;;) {
    const stops = findStops(chainsOf(call), settings.probe, isExpected);
    if (stops.length === 0 || clock.monotonicMs() >= endMs) return stops;
    await view.waitForChange(endMs - clock.monotonicMs());
    signal.throwIfAborted();
  }
}
