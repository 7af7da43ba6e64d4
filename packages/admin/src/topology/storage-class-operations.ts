import { mapOfClass } from '@azimuth/placement';
import { RESTORE_TIERS } from '@azimuth/records';
import { dayMsOf, restoreSecondsOf, STORAGE_CLASSES } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { reads, text, writes } from '../operation';

/** The pool name shown for disks that are in no pool. */
export const DEFAULT_POOL = 'default';

/** Input of SetStorageClass. Absent settings stay unchanged. */
const SETTINGS = {
  storageClass: z.enum([...STORAGE_CLASSES.keys()]),
  profile: z.strictObject({ k: z.int().positive(), m: z.int().positive() }).optional(),
  pool: text.optional(),
  restoreSeconds: z.partialRecord(z.enum(RESTORE_TIERS), z.int().nonnegative()).optional(),
};

export const STORAGE_CLASS_OPERATIONS = {
  /** Lists the storage classes, and the configurable length of a lifecycle day (`daySeconds`). */
  ListStorageClasses: reads({}, ({ view }) => {
    const classes = [...STORAGE_CLASSES].map(([name, { isArchive, spread }]) => {
      const { settings, pool, disks } = mapOfClass(view.map(), name);
      const delays = RESTORE_TIERS.map(
        (tier) => [tier, restoreSecondsOf(settings, name, tier)] as const,
      );
      return {
        name,
        spread,
        profile: settings.erasureProfile,
        pool: pool ?? DEFAULT_POOL,
        disks: [...disks.values()].filter((disk) => disk.pool === pool).length,
        restoreSeconds: isArchive ? Object.fromEntries(delays) : null,
      };
    });
    return { classes, daySeconds: dayMsOf(view.map().settings) / 1_000 };
  }),
  SetStorageClass: writes(SETTINGS, async ({ metadata, view }, input) => {
    const { storageClass, profile, pool, restoreSeconds } = input;
    const present = mapOfClass(view.map(), storageClass);
    const changed = {
      profile: profile ?? present.settings.erasureProfile,
      pool: pool === DEFAULT_POOL ? undefined : (pool ?? present.pool),
    };
    const placement = (profile ?? pool) === undefined ? undefined : changed;
    await metadata.root('SetStorageClass', { storageClass, placement, restoreSeconds });
  }),
};
