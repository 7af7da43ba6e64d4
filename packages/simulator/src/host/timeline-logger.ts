import { isBug } from '@azimuth/common';
import type { LogFields, Logger } from '@azimuth/common';

import type { Recorder } from '../recorder';
import type { SimulatedProcess } from './scheduler';

const FIELDS_LENGTH_MAX = 400;

/**
 * A logger that writes to the simulation's timeline, and counts each message for coverage. Logging
 * a programming error fails the run, even if the server caught it.
 */
export function timelineLogger(
  recorder: Recorder,
  process: SimulatedProcess,
  role: string,
  bound: LogFields = {},
): Logger {
  const logAt = (level: string) => (fields: LogFields, message: string) => {
    if (!process.isAlive) return;
    const text = JSON.stringify({ ...bound, ...fields }, plainValue).slice(0, FIELDS_LENGTH_MAX);
    recorder.note(`${process.name} ${role}`, `${level}${message} ${text}`);
    recorder.cover(`log: ${message}`);
    const { error } = fields;
    if (isBug(error)) recorder.crash('a server', error);
  };
  return {
    debug: () => undefined,
    info: logAt(''),
    warn: logAt('WARN '),
    error: logAt('ERROR '),
    child: (fields) => timelineLogger(recorder, process, role, { ...bound, ...fields }),
  };
}

function plainValue(key: string, value: unknown): unknown {
  if (key === 'stack') return undefined;
  if (typeof value === 'bigint') return String(value);
  if (!(value instanceof Error)) return value;
  return value.cause instanceof Error ? `${value.message} < ${value.cause.message}` : value.message;
}
