import { nameOf } from './workload';
import type { CellResult } from './workload';

const ROLES = ['gateway', 'storage', 'metadata', 'curator'];
const HEADINGS = [
  'operation',
  'op/s',
  'MiB/s',
  'p50 ms',
  'p95 ms',
  'p99 ms',
  'errors',
  'op/CPU-s',
  'CPU-s/GiB',
  ...ROLES.map((role) => `${role} CPU-s`),
  'shard bytes per byte',
];

/** Renders a Markdown table, which is also readable in a terminal. */
export function renderTable(results: readonly CellResult[]): string {
  return markdownTable(HEADINGS, results.map(renderRow));
}

/** One line for each reason why requests failed. */
export function renderFailures(results: readonly CellResult[]): string {
  return results
    .flatMap(({ cell, failures }) =>
      Array.from(failures, ([reason, count]) => `${nameOf(cell)}: ${count} × ${reason}\n`),
    )
    .join('');
}

export function markdownTable(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const widths = headings.map((heading, column) =>
    Math.max(heading.length, ...rows.map((row) => row[column]!.length)),
  );
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => pad(cell, widths[column]!, column)).join(' | ')} |`;
  const rule = `|${widths.map((width, column) => (column === 0 ? `-${'-'.repeat(width)}-` : `-${'-'.repeat(width)}:`)).join('|')}|`;
  return [line(headings), rule, ...rows.map(line)].join('\n');
}

/** CPU time of all server processes during the cell. */
export function cpuSecondsOf({ cpuSecondsByRole }: CellResult): number {
  return [...cpuSecondsByRole.values()].reduce((sum, value) => sum + value, 0);
}

function pad(text: string, width: number, column: number): string {
  return column === 0 ? text.padEnd(width) : text.padStart(width);
}

function renderRow(result: CellResult): string[] {
  const { cell, seconds, operations, bytes, errors, latency, cpuSecondsByRole } = result;
  const isKnown = cpuSecondsByRole.size > 0;
  const cpuSeconds = cpuSecondsOf(result);
  const gib = bytes / 2 ** 30;
  const hasBody = cell.operation === 'PUT' || cell.operation === 'GET';
  const ms = (percentile: number): string =>
    (latency.getValueAtPercentile(percentile) / 1000).toFixed(1);
  return [
    nameOf(cell),
    (operations / seconds).toFixed(operations / seconds < 10 ? 1 : 0),
    hasBody ? (bytes / 2 ** 20 / seconds).toFixed(1) : '-',
    ms(50),
    ms(95),
    ms(99),
    String(errors),
    isKnown ? (operations / cpuSeconds).toFixed(operations / cpuSeconds < 10 ? 1 : 0) : '-',
    isKnown && hasBody ? (cpuSeconds / gib).toFixed(2) : '-',
    ...ROLES.map((role) => cpuSecondsByRole.get(role)?.toFixed(1) ?? '-'),
    isKnown && hasBody && bytes > 0 ? (result.shardBytes / bytes).toFixed(3) : '-',
  ];
}

export function median(figures: readonly number[]): number {
  return figures.toSorted((a, b) => a - b)[figures.length >> 1] ?? 0;
}
