import * as z from 'zod';

const count = z.number().int().min(0);
const nodeIds = z.array(z.string()).readonly();

const fileSchema = z.object({
  /** Random. Two files with one id are equal, as far as the shorter one goes. */
  id: z.string().regex(/^[0-9a-f]{24}$/),
  /** Its name in the store. It is no path. */
  name: z.string().regex(/^\w[\w.-]{0,63}$/),
  /** The file may have grown since. Only this many bytes belong to the snapshot. */
  sizeBytes: count,
  /** CRC-32C of these bytes. */
  checksum: count,
});

export const snapshotManifestSchema = z.object({
  /** The last log entry whose effect the files have. */
  index: count,
  term: count,
  /** The members of the group at that entry. */
  configuration: z.object({ voters: nodeIds, outgoing: nodeIds.nullable(), learners: nodeIds }),
  files: z.array(fileSchema).readonly(),
});

export type SnapshotFile = Readonly<z.infer<typeof fileSchema>>;
/** A snapshot of a metadata group: the files of its store at one log entry. */
export type SnapshotManifest = Readonly<z.infer<typeof snapshotManifestSchema>>;
