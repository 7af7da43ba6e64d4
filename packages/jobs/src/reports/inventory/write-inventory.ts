import { createHash } from 'node:crypto';

import { scanSnapshot } from '@azimuth/cluster-client';
import { formatUuid, required, schedulerOf } from '@azimuth/common';
import { dayMsOf } from '@azimuth/s3-protocol';

import { authorizeDelivery, deliver } from '../delivery';
import type { DeliveryContext } from '../delivery';
import type { Inventory } from './inventory';
import { columnsOf } from './inventory-columns';
import type { Column } from './inventory-columns';
import { csvFormat, parquetFormat } from './inventory-formats';
import type { DataFile, InventoryFormat, Row } from './inventory-formats';

const FILE_BYTES = 32 * 1024 * 1024;
/** Limits of one row batch. Encoding it blocks the event loop, and so client requests. */
const BATCH_MAX = { rows: 4_000, characters: 2 * 1024 * 1024 };

export interface WrittenInventory {
  readonly startedMs: number;
  readonly durationMs: number;
  readonly rows: number;
  /** The manifest's URL, as `s3://bucket/key`. */
  readonly manifest: string;
}

/**
 * Writes an S3 Inventory report (I-2) from a snapshot of a bucket. The manifest's checksum file is
 * written last, so its presence tells readers that the report is complete.
 *
 * @throws as `scanSnapshot` and `deliver`
 */
export async function writeInventory(
  inventory: Inventory,
  context: DeliveryContext,
  signal: AbortSignal,
  fileBytes = FILE_BYTES,
): Promise<WrittenInventory> {
  const { clock, random, view } = context;
  const { delivery } = inventory;
  await authorizeDelivery(delivery, context, signal);
  const put = async (name: string, content: Uint8Array) => {
    const key = delivery.key + name;
    await deliver({ ...delivery, key }, content, context, signal);
    return {
      key,
      size: content.byteLength,
      MD5checksum: createHash('md5').update(content).digest('hex'),
    };
  };
  const columns = columnsOf(delivery.source, inventory, dayMsOf(view.map().settings));
  const format = inventory.format === 'CSV' ? csvFormat(columns) : await parquetFormat(columns);
  const startedMs = clock.wallMs();
  const files = [];
  let rows = 0;
  const batches = batchesOf(inventory, columns, context, signal);
  for await (const file of dataFiles(batches, format, fileBytes)) {
    files.push(await put(`data/${formatUuid(random.bytes(16))}.${format.extension}`, file.content));
    rows += file.rows;
  }
  const manifest = {
    sourceBucket: delivery.source.name,
    destinationBucket: `arn:aws:s3:::${delivery.bucket}`,
    version: '2016-11-30',
    creationTimestamp: String(startedMs),
    fileFormat: inventory.format,
    fileSchema: format.schema,
    files,
  };
  const minute = new Date(startedMs).toISOString().slice(0, 16).replace(':', '-');
  const urlOf = ({ key }: { key: string }): string => `s3://${delivery.bucket}/${key}`;
  await put(
    `hive/dt=${minute.replace('T', '-')}/symlink.txt`,
    Buffer.from(files.map(urlOf).join('\n')),
  );
  const stored = await put(
    `${minute}Z/manifest.json`,
    Buffer.from(JSON.stringify(manifest, null, 2)),
  );
  await put(`${minute}Z/manifest.checksum`, Buffer.from(stored.MD5checksum));
  return { startedMs, durationMs: clock.wallMs() - startedMs, rows, manifest: urlOf(stored) };
}

async function* batchesOf(
  { delivery, prefix, hasAllVersions }: Inventory,
  columns: readonly Column[],
  context: DeliveryContext,
  signal: AbortSignal,
): AsyncGenerator<readonly Row[]> {
  const { bucketId, owner } = delivery.source;
  const batch: Row[] = [];
  let characters = 0;
  // Share the CPU with requests: building one row may evaluate a thousand lifecycle rules.
  const task = schedulerOf(context.clock).background(owner, signal);
  for await (const { versions } of scanSnapshot(context, { bucketId, prefix }, signal)) {
    for (const { head, isLatest, isDeleteMarker } of versions) {
      if (!hasAllVersions && (!isLatest || isDeleteMarker)) continue;
      const version = required(head, 'head');
      const row = await task.run(() => columns.map(({ read }) => read(version, isLatest)));
      for (const cell of row) if (typeof cell === 'string') characters += cell.length;
      if (batch.push(row) < BATCH_MAX.rows && characters < BATCH_MAX.characters) continue;
      characters = 0;
      yield batch.splice(0);
    }
  }
  if (batch.length > 0) yield batch;
}

async function* dataFiles(
  batches: AsyncIterable<readonly Row[]>,
  format: InventoryFormat,
  fileBytes: number,
): AsyncGenerator<{ readonly content: Uint8Array; readonly rows: number }> {
  let file: DataFile | null = null;
  let rows = 0;
  for await (const batch of batches) {
    file ??= format.open();
    await file.add(batch);
    rows += batch.length;
    if (file.sizeBytes() < fileBytes) continue;
    yield { content: await file.finish(), rows };
    [file, rows] = [null, 0];
  }
  if (file !== null) yield { content: await file.finish(), rows };
}
