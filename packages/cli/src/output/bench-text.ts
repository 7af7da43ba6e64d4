import { counted, inBatches, sumOf } from '@azimuth/common';

import type { WorkloadResult } from '../bench/run-bench';
import { renderBytes, renderColumns } from './table';

const CHART = { rows: 6, columnsMax: 60 };
const EIGHTHS = ' ▁▂▃▄▅▆▇█';

export function renderWorkload(result: WorkloadResult): string[] {
  const { workload, sizeBytes, clients, seconds, operations } = result;
  const ms = (value: number): string => `${value.toFixed(1)} ms`;
  return [
    `${workload}: ${renderBytes(sizeBytes)}, ${counted(clients, 'client')}, ${seconds.toFixed(1)} s`,
    ...renderColumns(operations, {
      REQUEST: ({ name }) => name,
      'PER SECOND': ({ count }) => Math.round(count / seconds),
      THROUGHPUT: ({ bytes }) =>
        bytes === 0 ? '-' : `${renderBytes(Math.round(bytes / seconds))}/s`,
      P50: ({ latencyMs }) => ms(latencyMs.p50),
      P90: ({ latencyMs }) => ms(latencyMs.p90),
      P99: ({ latencyMs }) => ms(latencyMs.p99),
      MAX: ({ latencyMs }) => ms(latencyMs.max),
      ERRORS: ({ errors }) => errors,
    }),
    ...operations.flatMap(({ name, firstError }) =>
      firstError === null ? [] : `${name} failed: ${firstError}`,
    ),
    ...renderChart(result.perSecond),
    '',
  ];
}

/** Renders requests per second as a column chart. A stall shows as a gap. */
export function renderChart(perSecond: readonly number[]): string[] {
  if (perSecond.length === 0) return [];
  const step = Math.ceil(perSecond.length / CHART.columnsMax);
  const values = [...inBatches(perSecond, step)].map((some) => sumOf(some) / some.length);
  const top = Math.max(1, ...values);
  const width = Math.min(4, Math.floor(CHART.columnsMax / values.length));
  const rows = Array.from({ length: CHART.rows }, (_, row) => {
    const cells = values.map((value) => {
      const eighths = Math.ceil(8 * ((value / top) * CHART.rows - (CHART.rows - 1 - row)));
      return EIGHTHS.charAt(Math.max(0, Math.min(8, eighths))).repeat(width);
    });
    return `${(row === 0 ? `${Math.round(top)}/s` : '').padStart(9)} │${cells.join('')}`;
  });
  return [
    ...rows,
    `${'0'.padStart(9)} └${'─'.repeat(values.length * width)} ${perSecond.length} s`,
  ];
}
