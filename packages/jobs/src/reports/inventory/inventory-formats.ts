import { openGzipWriter } from '@azimuth/common';
import { encodeKey } from '@azimuth/s3-protocol';

import type { Cell, Column } from './inventory-columns';

export type Row = readonly Cell[];

export interface DataFile {
  add(rows: readonly Row[]): Promise<void> | void;
  /** An upper bound on the file's memory use. */
  sizeBytes(): number;
  finish(): Promise<Uint8Array>;
}

export interface InventoryFormat {
  readonly extension: string;
  /** `fileSchema` of the manifest. */
  readonly schema: string;
  open(): DataFile;
}

/** The gzipped CSV format (I-4). It needs no escaping, because keys are URL-encoded. */
export function csvFormat(columns: readonly Column[]): InventoryFormat {
  const lineOf = (row: Row): string =>
    `"${columns.map((column, at) => csvCell(column, row[at])).join('","')}"\n`;
  return {
    extension: 'csv.gz',
    schema: columns.map(({ name }) => name).join(', '),
    open() {
      const gzip = openGzipWriter();
      return {
        add: (rows) => gzip.write(rows.map(lineOf).join('')),
        sizeBytes: () => gzip.plainBytes(),
        finish: () => gzip.finish(),
      };
    },
  };
}

function csvCell({ name, type }: Column, cell: Cell): Cell {
  if (name === 'Key') return encodeKey(cell as string);
  return type === 'time' && typeof cell === 'number' ? new Date(cell).toISOString() : cell;
}

const PARQUET_TYPES = {
  text: [{ type: 'BYTE_ARRAY', converted_type: 'UTF8' }, 'binary', ' (STRING)'],
  integer: [{ type: 'INT64' }, 'int64', ''],
  time: [
    {
      type: 'INT64',
      converted_type: 'TIMESTAMP_MILLIS',
      // Without the logical type, DuckDB reads the timestamp as local time.
      logical_type: { type: 'TIMESTAMP', isAdjustedToUTC: true, unit: 'MILLIS' },
    },
    'int64',
    ' (TIMESTAMP(MILLIS,true))',
  ],
  boolean: [{ type: 'BOOLEAN' }, 'boolean', ''],
} as const;

/** The Parquet format: a row group per batch, and AWS's column names, such as `e_tag`. */
export async function parquetFormat(columns: readonly Column[]): Promise<InventoryFormat> {
  const { ByteWriter, ParquetWriter } = await import('hyparquet-writer');
  const named = columns.map((column) => ({
    ...column,
    name: column.name.replace(/(?<=.)[A-Z]/g, '_$&').toLowerCase(),
    repetition: ['Bucket', 'Key'].includes(column.name)
      ? ('REQUIRED' as const)
      : ('OPTIONAL' as const),
  }));
  const schema = [
    { name: 's3.inventory', num_children: named.length },
    ...named.map(({ name, type, repetition }) => ({
      name,
      repetition_type: repetition,
      ...PARQUET_TYPES[type][0],
    })),
  ];
  const declarations = named.map(
    ({ name, type, repetition }) =>
      `${repetition.toLowerCase()} ${PARQUET_TYPES[type][1]} ${name}${PARQUET_TYPES[type][2]};`,
  );
  return {
    extension: 'parquet',
    schema: `message s3.inventory { ${declarations.join(' ')}}`,
    open() {
      const writer = new ByteWriter();
      const file = new ParquetWriter({ writer, schema, statistics: false });
      return {
        add(rows) {
          const columnData = named.map(({ name }, at) => ({
            name,
            data: rows.map((row) => {
              const cell = row[at] ?? null;
              return typeof cell === 'number' ? BigInt(cell) : cell;
            }),
          }));
          return file.write({ columnData, rowGroupSize: rows.length });
        },
        sizeBytes: () => writer.offset,
        async finish() {
          await file.finish();
          return new Uint8Array(writer.getBuffer());
        },
      };
    },
  };
}
