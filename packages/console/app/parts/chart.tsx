import { Group, Text, useComputedColorScheme } from '@mantine/core';
import { useElementSize } from '@mantine/hooks';
import { useEffect, useRef, useState } from 'react';
import uPlot from 'uplot';

const HEIGHT = 140;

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
  /** So many values at the start are not shown. */
  readonly skipped?: number;
  readonly format: (value: number) => string;
}

/** Lines over time. The legend has the last values, or those under the pointer. */
export function Chart(props: ChartProps) {
  const { title, startMs, stepMs, series, skipped = 0, format } = props;
  const { ref, width } = useElementSize<HTMLDivElement>();
  const box = useRef<HTMLDivElement>(null);
  const scheme = useComputedColorScheme();
  const [pointed, setPointed] = useState<number | null>(null);
  const plot = useRef<uPlot>(null);
  useEffect(() => {
    if (box.current === null || width === 0) return undefined;
    const created = new uPlot(optionsOf(props, width, setPointed), [[]], box.current);
    plot.current = created;
    return () => created.destroy();
  }, [width, scheme]);
  useEffect(() => {
    const times = (series[0]?.values ?? []).map((_, at) => (startMs + at * stepMs) / 1_000);
    plot.current?.setData([
      times.slice(skipped),
      ...series.map(({ values }) => values.slice(skipped)),
    ]);
  }, [width, scheme, series, skipped, startMs, stepMs]);
  return (
    <div ref={ref} style={{ minWidth: 0 }}>
      <Group justify="space-between" gap="xs">
        <Text fw={600} size="sm">
          {title}
        </Text>
        <Group gap="sm">
          {series.map(({ label, color, values }) => {
            const value = values.at(pointed === null ? -1 : skipped + pointed);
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
  { series, format, stepMs }: ChartProps,
  width: number,
  onPoint: (at: number | null) => void,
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
    new Date(1_000 * seconds).toLocaleTimeString('en-GB', { timeStyle });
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
      ...series.map(({ color }) => {
        const fill = `color-mix(in srgb, ${colorOf(color)} 12%, transparent)`;
        return { stroke: colorOf(color), fill, width: 1.5, points: { show: false } };
      }),
    ],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
  };
}
