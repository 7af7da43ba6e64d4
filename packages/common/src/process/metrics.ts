import { Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';

/** Returns functions that add a metric to `registry`, under the name `prefix` + `name`. */
export function metricsIn(registry: Registry, prefix: string) {
  const registers = [registry];
  return {
    counter: <Label extends string = never>(name: string, help: string, ...labelNames: Label[]) =>
      new Counter({ name: prefix + name, help, labelNames, registers }),
    gauge: <Label extends string = never>(name: string, help: string, ...labelNames: Label[]) =>
      new Gauge({ name: prefix + name, help, labelNames, registers }),
  };
}
