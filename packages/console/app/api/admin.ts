import type { InputOf, OperationName, ResultOf, StepOf } from '@azimuth/admin';
import { useQuery } from '@tanstack/react-query';

import { callGateway, hasCode, refusalOfWire } from './call';
import type { WireError } from './call';
import { useUser } from './session';

export type Overview = ResultOf<'GetOverview'>;

const POLL_MS = { calm: 5_000, troubled: 2_000 };

function post(name: OperationName, input: unknown, headers = {}): Promise<Response> {
  return callGateway(`/_azimuth/admin/${name}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(input),
  });
}

export async function admin<Name extends OperationName>(name: Name, input: InputOf<Name>) {
  return ((await (await post(name, input)).json()) as { result: ResultOf<Name> }).result;
}

/** Yields the NDJSON lines of an admin operation. Leaving the loop cancels the operation. */
async function* linesOf<Name extends OperationName>(
  name: Name,
  input: InputOf<Name>,
  signal?: AbortSignal,
) {
  const { body } = await post(name, input, { accept: 'application/x-ndjson' });
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  signal?.addEventListener('abort', () => void reader?.cancel());
  try {
    for (let rest = ''; ;) {
      const chunk = await reader?.read();
      if (chunk?.value === undefined) return;
      const lines = (rest + chunk.value).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        const { error, ...fields } = JSON.parse(line) as {
          progress?: StepOf<Name>[];
          result?: ResultOf<Name>;
          error?: WireError;
        };
        if (error !== undefined) throw refusalOfWire(error);
        yield fields;
      }
    }
  } finally {
    await reader?.cancel();
  }
}

/** Returns an admin operation's first `count` progress steps, and cancels it if there are more. */
export async function firstSteps<Name extends OperationName>(
  name: Name,
  input: InputOf<Name>,
  count: number,
) {
  const steps: StepOf<Name>[] = [];
  for await (const { progress = [] } of linesOf(name, input))
    if (steps.push(...progress) > count) break;
  return { steps: steps.slice(0, count), hasMore: steps.length > count };
}

/** Runs an admin operation. Returns its result and its first `count` progress steps. */
export async function stepsAndResult<Name extends OperationName>(
  name: Name,
  input: InputOf<Name>,
  count: number,
  signal: AbortSignal,
) {
  const steps: StepOf<Name>[] = [];
  for await (const { progress = [], result } of linesOf(name, input, signal)) {
    if (steps.length <= count) steps.push(...progress);
    if (result !== undefined)
      return { result, steps: steps.slice(0, count), hasMore: steps.length > count };
  }
  throw new Error('The connection ended before the operation did.');
}

export function useAdmin<Name extends OperationName>(name: Name, input: InputOf<Name>) {
  return useQuery({ queryKey: ['admin', name, input], queryFn: () => admin(name, input) });
}

/** Polls the cluster overview. The data is null if the user lacks permission. */
export function useOverview(pollMs?: number) {
  const { mayBeOperator } = useUser();
  const read = (): Promise<Overview | null> =>
    admin('GetOverview', {}).catch((error: unknown) => {
      if (hasCode(error, /^PERMISSION_DENIED$/)) return null;
      throw error;
    });
  return useQuery({
    queryKey: ['overview'],
    queryFn: () => (mayBeOperator ? read() : null),
    staleTime: 1_000,
    refetchInterval: ({ state: { data } }) =>
      data !== null &&
      (pollMs ?? (data?.health.level === 'healthy' ? POLL_MS.calm : POLL_MS.troubled)),
  });
}

/** Whether node states are current: only the root Raft group's leader marks nodes as down. */
export function isMapCurrent({ metadata }: Overview): boolean {
  return metadata.some(({ leads }) => leads.includes('root'));
}
