import type { Usage } from '@azimuth/placement';
import * as z from 'zod';

import { count, name } from '../field-schemas';
import type { Infer } from '../field-schemas';

/** Most entries per list in a usage report; enough for all placement groups. */
const ENTRIES_MAX = 65_536;

/** The bytes that each placement group stores on one of its disks, and the bytes on each disk. */
export type UsageReport = Infer<typeof usageReport>;
export const usageReport = z.strictObject({
  slotBytes: z.array(z.tuple([count, count])).max(ENTRIES_MAX),
  diskBytes: z.array(z.tuple([name, count])).max(ENTRIES_MAX),
});

export function usageOf({ slotBytes, diskBytes }: UsageReport): Usage {
  return { slotBytes: new Map(slotBytes), diskBytes: new Map(diskBytes) };
}
