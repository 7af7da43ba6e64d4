import type { Service } from '../node-config';

/** Registers a step of `close`. Steps run one after the other, the last registered one first. */
export type OnClose = (step: () => unknown) => void;

/**
 * Runs `start`, which registers how to close each part right after it has opened that part. If
 * `start` fails, closes what it has opened. Returns the result of `start` with `close`, which runs
 * the steps only once.
 */
export async function startService<Started extends object>(
  start: (onClose: OnClose) => Promise<Started>,
): Promise<Started & Service> {
  const steps: (() => unknown)[] = [];
  const runSteps = async (): Promise<void> => {
    for (const step of steps.toReversed()) await step();
  };
  let closing: Promise<void> | undefined;
  try {
    const started = await start((step) => steps.push(step));
    return { ...started, close: () => (closing ??= runSteps()) };
  } catch (error) {
    await runSteps();
    throw error;
  }
}
