import { Button, Group, Text, TextInput } from '@mantine/core';
import { useDebouncedCallback } from '@mantine/hooks';
import { useEffect, useState } from 'react';

import { exactTime, time } from '../parts/format';
import type { Period } from './period';

const POSITIONS = 240;
const CHOOSE_AFTER_MS = 200;

interface TimeSliderProps {
  readonly period: Period;
  /** The selected time. Null means now, which is immune to browser clock skew. */
  readonly atMs: number | null;
  readonly choose: (timeMs: number | null) => void;
}

export function TimeSlider({ period: { fromMs, untilMs }, atMs, choose }: TimeSliderProps) {
  const [shownMs, setShown] = useState(atMs);
  const [typed, setTyped] = useState('');
  useEffect(() => setShown(atMs), [atMs]);
  useEffect(() => setTyped(shownMs === null ? '' : localText(shownMs)), [shownMs]);
  const chooseSoon = useDebouncedCallback(choose, CHOOSE_AFTER_MS);
  const stepMs = Math.max(1, (untilMs - fromMs) / POSITIONS);
  const move = (position: number): void => {
    const timeMs = position === POSITIONS ? null : Math.round(fromMs + position * stepMs);
    setShown(timeMs);
    chooseSoon(timeMs);
  };
  return (
    <Group align="end" gap="lg">
      <div style={{ flex: '1 1 280px' }}>
        <Group justify="space-between">
          <Text size="xs" c="dimmed">
            {time(fromMs)}
          </Text>
          <Text size="xs" c="dimmed">
            Now
          </Text>
        </Group>
        <input
          type="range"
          aria-label="Time"
          aria-valuetext={shownMs === null ? 'Now' : exactTime(shownMs)}
          max={POSITIONS}
          value={shownMs === null ? POSITIONS : Math.round((shownMs - fromMs) / stepMs)}
          onChange={(event) => move(event.target.valueAsNumber)}
          style={{ width: '100%', height: 28, margin: 0, accentColor: 'var(--accent)' }}
        />
      </div>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          // Local time is ambiguous when daylight saving ends, so parse the field only if edited.
          if (shownMs === null || typed !== localText(shownMs)) choose(Date.parse(typed) || null);
        }}
      >
        <Group align="end" gap="xs">
          <TextInput
            label="Exact time"
            type="datetime-local"
            step={0.001}
            value={typed}
            onChange={(event) => setTyped(event.target.value)}
          />
          <Button type="submit" variant="default">
            Show
          </Button>
        </Group>
      </form>
    </Group>
  );
}

/** Formats a time in the browser's time zone, for a `datetime-local` input. */
function localText(timeMs: number): string {
  const offsetMs = 60_000 * new Date(timeMs).getTimezoneOffset();
  return new Date(timeMs - offsetMs).toISOString().slice(0, -1);
}
