import { requireFormat } from '@azimuth/common';
import { snapshotManifestSchema } from '@azimuth/records';
import type { SnapshotManifest } from '@azimuth/records';
import { crc32c } from '@node-rs/crc32';

const FORMAT = 1;

/** Two lines: the manifest in JSON, and the CRC-32C of that line in decimal digits. */
export function encodeManifest(manifest: SnapshotManifest): Buffer {
  const text = JSON.stringify({ format: FORMAT, ...manifest });
  return Buffer.from(`${text}\n${crc32c(text)}\n`);
}

/** Parses a manifest; null if corrupt. @throws StoreError INVALID_ARGUMENT for another format */
export function decodeManifest(bytes: Buffer): SnapshotManifest | null {
  const line = bytes.subarray(0, bytes.indexOf('\n'));
  if (line.length === 0 || bytes.toString('latin1', line.length) !== `\n${crc32c(line)}\n`)
    return null;
  const document = JSON.parse(line.toString()) as { readonly format?: unknown };
  requireFormat('a snapshot', document.format, FORMAT);
  return snapshotManifestSchema.safeParse(document).data ?? null;
}
