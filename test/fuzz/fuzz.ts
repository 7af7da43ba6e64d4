import { seededRandom } from '@azimuth/common';

import { S3Error } from '../../packages/s3-protocol/src/messages/s3-error';
import { mutate } from './mutator';
import type { FuzzTarget } from './targets';

/** An input that caused a forbidden result. */
export interface Finding {
  readonly target: string;
  /** `npm run suite fuzz -- --target NAME --seed SEED --inputs 1` reproduces the finding. */
  readonly seed: number;
  readonly input: Buffer;
  readonly error: unknown;
}

export interface FuzzOutcome {
  readonly accepted: number;
  readonly refused: number;
  readonly finding: Finding | null;
}

/**
 * Runs a target with `inputs` mutated inputs, each from its own seed. Stops at the first finding.
 */
export async function fuzz(
  target: FuzzTarget,
  { seed, inputs }: { readonly seed: number; readonly inputs: number },
): Promise<FuzzOutcome> {
  let accepted = 0;
  let refused = 0;
  for (let offset = 0; offset < inputs; offset += 1) {
    const input = mutate(target.corpus, target.dictionary, seededRandom(seed + offset));
    try {
      await target.run(input);
      accepted += 1;
    } catch (error) {
      if (!isRefusal(error)) {
        const finding = { target: target.name, seed: seed + offset, input, error };
        return { accepted, refused, finding };
      }
      refused += 1;
    }
  }
  return { accepted, refused, finding: null };
}

/** True for an error that explains to the client what is wrong with the request. */
function isRefusal(error: unknown): boolean {
  if (!(error instanceof S3Error)) return false;
  const isClients = error.status >= 400 && error.status < 500;
  return (isClients || error.code === 'NotImplemented') && error.message !== '';
}
