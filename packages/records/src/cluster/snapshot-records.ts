import * as z from 'zod';

const count = z.number().int().min(0);
const nodeIds = z.array(z.string()).readonly();

const fileSchema = z.object({
  /** A random id that survives appends: of two files with one id, one is a prefix of the other. */
  id: z.string().regex(/^[0-9a-f]{24}$/),
  /** The file's name in the key-value store, without a directory. */
  name: z.string().regex(/^\w[\w.-]{0,63}$/),
  /** The file may have grown since. Only this many bytes belong to the snapshot. */
  sizeBytes: count,
  /** CRC-32C of the file's first `sizeBytes` bytes. */
  checksum: count,
});

export const snapshotManifestSchema = z.object({
  /** Index of the last log entry that the snapshot includes. */
  index: count,
  term: count,
  /** The Raft group's membership as of the snapshot. */
  configuration: z.object({ voters: nodeIds, outgoing: nodeIds.nullable(), learners: nodeIds }),
  files: z.array(fileSchema).readonly(),
});

export type SnapshotFile = Readonly<z.infer<typeof fileSchema>>;
/** A snapshot of a metadata group: the files of its store at one log entry. */
export type SnapshotManifest = Readonly<z.infer<typeof snapshotManifestSchema>>;
