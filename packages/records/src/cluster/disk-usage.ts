import type { Usage } from '@azimuth/placement';
import * as z from 'zod';

import { count, name } from '../field-schemas';
import type { Infer } from '../field-schemas';

/** Most entries per list in a usage report; enough for all placement groups. */
const ENTRIES_MAX = 65_536;

/** The bytes used per shard slot (by placement group) and per disk, in wire form. */
export type UsageReport = Infer<typeof usageReport>;
export const usageReport = z.strictObject({
  slotBytes: z.array(z.tuple([count, count])).max(ENTRIES_MAX),
  diskBytes: z.array(z.tuple([name, count])).max(ENTRIES_MAX),
});

export function usageOf({ slotBytes, diskBytes }: UsageReport): Usage {
  return { slotBytes: new Map(slotBytes), diskBytes: new Map(diskBytes) };
}
