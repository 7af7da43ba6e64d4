import type { BackgroundTask, ByteSink } from '@azimuth/common';

const CHUNK_LENGTH = 64 * 1024;

/**
 * Writes a JSON value and a line break, in time slices and with backpressure. A list of all buckets
 * can have tens of megabytes, and encoding it at once would stall the event loop.
 */
export async function writeJson(
  value: unknown,
  sink: ByteSink,
  task: BackgroundTask,
): Promise<void> {
  const chunks = chunksOf(value);
  for (;;) {
    const next = await task.run(() => chunks.next());
    if (next.done === true) return;
    await sink(next.value);
  }
}

function* chunksOf(value: unknown): Generator<Buffer> {
  let text = '';
  for (const token of tokensOf(value)) {
    text += token;
    if (text.length < CHUNK_LENGTH) continue;
    yield Buffer.from(text);
    text = '';
  }
  yield Buffer.from(`${text}\n`);
}

/** Yields a value's JSON text in pieces. Each array item is one piece. */
function* tokensOf(value: unknown): Generator<string> {
  if (Array.isArray(value)) {
    yield '[';
    for (const [at, item] of value.entries())
      yield (at > 0 ? ',' : '') + JSON.stringify(item ?? null);
    yield ']';
  } else if (typeof value === 'object' && value !== null) {
    const fields = Object.entries(value).filter(([, field]) => field !== undefined);
    yield '{';
    for (const [at, [name, field]] of fields.entries()) {
      yield `${at > 0 ? ',' : ''}${JSON.stringify(name)}:`;
      yield* tokensOf(field);
    }
    yield '}';
  } else yield JSON.stringify(value);
}
