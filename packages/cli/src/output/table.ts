type Cell = string | number;

/** Maximum column width. Longer cells overflow, so one tenant's text cannot pad every row. */
const COLUMN_WIDTH_MAX = 256;

/** For each heading, how to get the cell of an item. */
export type Columns<Item> = Readonly<Record<string, (item: Item) => Cell>>;

export function renderColumns<Item>(items: readonly Item[], columns: Columns<Item>): string[] {
  const rows = items.map((item) => Object.values(columns).map((cellOf) => cellOf(item)));
  return renderTable(Object.keys(columns), rows);
}

/** Renders a table with headings. Columns are aligned; numbers are aligned to the right. */
export function renderTable(
  headings: readonly string[],
  rows: readonly (readonly Cell[])[],
): string[] {
  const cells = [headings, ...rows];
  const widths = headings.map((_heading, column) =>
    cells.reduce((width, row) => {
      const { length } = String(row[column] ?? '');
      return length > COLUMN_WIDTH_MAX ? width : Math.max(width, length);
    }, 0),
  );
  return cells.map((row) =>
    widths
      .map((width, column) => {
        const cell = row[column] ?? '';
        return typeof cell === 'number' ? String(cell).padStart(width) : cell.padEnd(width);
      })
      .join('  ')
      .trimEnd(),
  );
}

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/** Formats a size: `1536` → `1.5 KiB`. */
export function renderBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < UNITS.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${unit === 0 ? value : value.toFixed(1)} ${UNITS[unit] ?? ''}`;
}

/** Formats a time as ISO 8601, in UTC. */
export function renderTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
