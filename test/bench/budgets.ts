import { cpuSecondsOf } from './report';
import type { Cell, CellResult, Operation } from './workload';
import { LIST_PAGE_KEYS, nameOf, sizeName } from './workload';

type Figure = 'CPU-s/GiB' | 'op/CPU-s' | 'keys/s';

/** A benchmark case, its duration, and the limit that its result is compared with. */
export interface Budget {
  readonly cell: Cell;
  readonly secondsPerCell: number;
  /** Long enough for the JIT compiler of every process to optimize the measured code. */
  readonly warmUpSeconds: number;
  readonly figure: Figure;
  readonly limit: number;
}

const KIB = 2 ** 10;
const MIB = 2 ** 20;

/** The cases of `--budgets`, ordered so that each size is written before it is read. */
export const BUDGETS: readonly Budget[] = [
  ofSmall('PUT', 1_500),
  ofSmall('GET', 3_000),
  ofSmall('HEAD', 4_000),
  {
    cell: { operation: 'LIST', sizeBytes: 4 * KIB, concurrency: 64 },
    secondsPerCell: 10,
    warmUpSeconds: 10,
    figure: 'keys/s',
    limit: 50_000,
  },
  ofLarge('PUT', 16 * MIB, 6),
  ofLarge('GET', 16 * MIB, 2.5),
  ofLarge('PUT', 64 * MIB, 6),
  ofLarge('GET', 64 * MIB, 2.5),
];

function ofSmall(operation: Operation, limit: number): Budget {
  const cell = { operation, sizeBytes: 4 * KIB, concurrency: 256 };
  return { cell, secondsPerCell: 20, warmUpSeconds: 60, figure: 'op/CPU-s', limit };
}

function ofLarge(operation: Operation, sizeBytes: number, limit: number): Budget {
  const cell = { operation, sizeBytes, concurrency: 8 };
  return { cell, secondsPerCell: 14, warmUpSeconds: 20, figure: 'CPU-s/GiB', limit };
}

/** Renders the budgets and the measured figures as a Markdown table. */
export function renderBudgets(budgets: readonly Budget[], results: readonly CellResult[]): string {
  const rows = budgets.map((budget, position) => {
    const { figure, limit } = budget;
    const result = results[position]!;
    const value = valueOf(result, figure);
    const promised = `${isCeiling(figure) ? '≤' : '≥'} ${limit.toLocaleString('en')} ${figure}`;
    const measured = isCeiling(figure) ? value.toFixed(2) : Math.round(value).toLocaleString('en');
    const verdict = performanceOf(budget, result) >= 1 ? 'met' : 'missed';
    return `| ${nameOf(result.cell)} | ${measured} | ${promised} | ${verdict} |`;
  });
  return ['| operation | measured | budget | |', '|---|--:|---|---|', ...rows].join('\n');
}

const CHART_BLOCKS_PER_BUDGET = 10;
const LABEL_WIDTH = 11;

/**
 * Renders one bar per operation: the measured performance relative to its budget. Longer is always
 * better.
 */
export function renderChart(budgets: readonly Budget[], results: readonly CellResult[]): string {
  const rows = budgets.map((budget, position) => {
    const performance = performanceOf(budget, results[position]!);
    const bar = '█'.repeat(Math.round(performance * CHART_BLOCKS_PER_BUDGET));
    return `${labelOf(budget).padEnd(LABEL_WIDTH)} ${bar} ${performance.toFixed(2)}×`;
  });
  const mark = `${' '.repeat(LABEL_WIDTH + 1 + CHART_BLOCKS_PER_BUDGET)}│ budget`;
  return [mark, ...rows].join('\n');
}

function labelOf({ cell }: Budget): string {
  return `${cell.operation} ${sizeName(cell.sizeBytes)}`;
}

function performanceOf({ figure, limit }: Budget, result: CellResult): number {
  const value = valueOf(result, figure);
  return isCeiling(figure) ? limit / value : value / limit;
}

function isCeiling(figure: Figure): boolean {
  return figure === 'CPU-s/GiB';
}

function valueOf(result: CellResult, figure: Figure): number {
  const { operations, bytes, seconds } = result;
  switch (figure) {
    case 'CPU-s/GiB':
      return cpuSecondsOf(result) / (bytes / 2 ** 30);
    case 'op/CPU-s':
      return operations / cpuSecondsOf(result);
    case 'keys/s':
      return (operations * LIST_PAGE_KEYS) / seconds;
  }
}
