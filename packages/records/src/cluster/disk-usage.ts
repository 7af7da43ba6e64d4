import type { Usage } from '@azimuth/placement';
import * as z from 'zod';

import { count, name } from '../field-schemas';
import type { Infer } from '../field-schemas';

/** As many as a cluster can have groups. */
const ENTRIES_MAX = 65_536;

/** The encoded form of `Usage`. */
export type UsageReport = Infer<typeof usageReport>;
export const usageReport = z.strictObject({
  slotBytes: z.array(z.tuple([count, count])).max(ENTRIES_MAX),
  diskBytes: z.array(z.tuple([name, count])).max(ENTRIES_MAX),
});

export function usageOf({ slotBytes, diskBytes }: UsageReport): Usage {
  return { slotBytes: new Map(slotBytes), diskBytes: new Map(diskBytes) };
}
