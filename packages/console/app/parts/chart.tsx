import { Group, Text, useComputedColorScheme } from '@mantine/core';
import { useElementSize } from '@mantine/hooks';
import { useEffect, useRef, useState } from 'react';
import uPlot from 'uplot';

import { sum } from './format';

const HEIGHT = 140;
const HOUR_MS = 3_600_000;
/** uPlot's "scale value" unit for bars. Its typings declare the enum, but it is not exported. */
const SCALE_UNIT = 1 as unknown as uPlot.Series.BarsPathBuilderFacet['unit'];

export interface Series {
  readonly label: string;
  /** The name of a colour in `app.css`. */
  readonly color: 'accent' | 'good' | 'warn' | 'bad';
  readonly values: readonly (number | null)[];
}

interface ChartProps {
  readonly title: string;
  readonly startMs: number;
  readonly stepMs: number;
  readonly series: readonly Series[];
  /** How many leading values of each series are hidden. */
  readonly skipped?: number;
  /** True if values are event counts per step. They are drawn as bars, and summed in the legend. */
  readonly hasCounts?: boolean;
  /** A time to mark with a dashed vertical line. */
  readonly markMs?: number | null;
  readonly format: (value: number) => string;
}

/** A time series chart. The legend shows the latest values, or those under the pointer. */
export function Chart(props: ChartProps) {
  const { title, startMs, stepMs, series, skipped = 0, hasCounts, markMs, format } = props;
  const { ref, width } = useElementSize<HTMLDivElement>();
  const box = useRef<HTMLDivElement>(null);
  const scheme = useComputedColorScheme();
  const [pointed, setPointed] = useState<number | null>(null);
  const plot = useRef<uPlot>(null);
  const mark = useRef(markMs);
  useEffect(() => {
    if (box.current === null || width === 0) return undefined;
    const created = new uPlot(optionsOf(props, width, setPointed, mark), [[]], box.current);
    plot.current = created;
    return () => created.destroy();
  }, [width, scheme]);
  useEffect(() => {
    const times = (series[0]?.values ?? []).map((_, at) => (startMs + at * stepMs) / 1_000);
    mark.current = markMs;
    plot.current?.setData([
      times.slice(skipped),
      ...series.map(({ values }) => values.slice(skipped)),
    ]);
  }, [width, scheme, series, skipped, startMs, stepMs, markMs]);
  return (
    <div ref={ref} style={{ minWidth: 0 }}>
      <Group justify="space-between" gap="xs">
        <Text fw={600} size="sm">
          {title}
        </Text>
        <Group gap="sm">
          {series.map(({ label, color, values }) => {
            const usual = hasCounts ? sum(values, Number) : values.at(-1);
            const value = pointed === null ? usual : values[skipped + pointed];
            return (
              <Text key={label} size="xs" fw={600} c={`var(--${color})`}>
                {label} {value == null ? '–' : format(value)}
              </Text>
            );
          })}
        </Group>
      </Group>
      <div
        ref={box}
        role="img"
        aria-label={`Chart: ${title}`}
        style={{ height: HEIGHT, overflow: 'hidden' }}
      />
    </div>
  );
}

function optionsOf(
  { series, format, stepMs, hasCounts }: ChartProps,
  width: number,
  onPoint: (at: number | null) => void,
  mark: { readonly current: ChartProps['markMs'] },
): uPlot.Options {
  const colorOf = (name: string): string =>
    getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);
  const axis = {
    stroke: colorOf('muted'),
    ticks: { show: false },
    font: '11px system-ui, sans-serif',
  };
  const timeStyle = stepMs < 10_000 ? 'medium' : 'short';
  const timeOf = (seconds: number): string =>
    new Date(1_000 * seconds).toLocaleString(
      'en-GB',
      stepMs > HOUR_MS ? { day: 'numeric', month: 'short' } : { timeStyle },
    );
  const drawMark = (plot: uPlot): void => {
    if (mark.current == null) return;
    const { ctx, bbox } = plot;
    const x = plot.valToPos(mark.current / 1_000, 'x', true);
    if (x < bbox.left || x > bbox.left + bbox.width) return;
    ctx.save();
    ctx.strokeStyle = colorOf('muted');
    ctx.lineWidth = devicePixelRatio;
    ctx.setLineDash([4 * devicePixelRatio]);
    ctx.stroke(new Path2D(`M ${x} ${bbox.top} v ${bbox.height}`));
    ctx.restore();
  };
  // Each time step is divided among the bars of all series.
  const barSeconds = stepMs / 1_000 / (series.length + 1);
  const barsOf = (at: number) =>
    uPlot.paths.bars?.({
      disp: {
        x0: {
          unit: SCALE_UNIT,
          values: ({ data }) => Array.from(data[0], (x) => x + (at + 0.5) * barSeconds),
        },
        size: { unit: SCALE_UNIT, values: () => [barSeconds] },
      },
    });
  return {
    width,
    height: HEIGHT,
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    scales: { y: { range: (_plot, _min, max) => [0, 1.1 * (max || 1)] } },
    axes: [
      {
        ...axis,
        grid: { show: false },
        size: 26,
        space: 70,
        ...(stepMs > HOUR_MS && { incrs: [1, 2, 5, 10].map((days) => days * 86_400) }),
        values: (_plot, ticks) => ticks.map(timeOf),
      },
      {
        ...axis,
        grid: { stroke: colorOf('line'), width: 1 },
        size: 76,
        values: (_plot, ticks) => ticks.map(format),
      },
    ],
    series: [
      {},
      ...series.map(({ color }, at) => {
        if (hasCounts)
          return { fill: colorOf(color), width: 0, paths: barsOf(at), points: { show: false } };
        const fill = `color-mix(in srgb, ${colorOf(color)} 12%, transparent)`;
        return {
          stroke: colorOf(color),
          fill,
          width: 1.5,
          points: { show: false },
        };
      }),
    ],
    hooks: { draw: [drawMark], setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
  };
}
