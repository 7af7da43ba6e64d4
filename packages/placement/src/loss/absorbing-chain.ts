import { addTo, assert, sumOf } from '@azimuth/common';

/** A continuous-time Markov chain with absorbing states. State 0 is the initial state. */
export interface AbsorbingChain<Cause> {
  /** `rates[i].get(j)` is the Markov chain's transition rate from state i to state j. */
  readonly rates: readonly ReadonlyMap<number, number>[];
  /** For each state, the transition rates into the absorbing states, by cause. */
  readonly endings: readonly ReadonlyMap<Cause, number>[];
}

/**
 * Solves the chain by Grassmann–Taksar–Heyman elimination (Operations Research 33, 1985), extended
 * to absorbing states. It removes states one by one and redirects the rates through them. It never
 * subtracts, so a result of 1e-25 is as exact as one of 0.1. Solving the linear equations would
 * lose such small results to cancellation.
 */
export function absorptionOf<Cause>(chain: AbsorbingChain<Cause>) {
  const rates = chain.rates.map((row) => new Map(row));
  const endings = chain.endings.map((row) => new Map(row));
  // `weights[i]` divided by state i's total exit rate is the mean time from entering state i until
  // reaching another remaining state. Before any state is removed, that time is 1 / exit rate.
  const weights = chain.rates.map(() => 1);
  for (let out = rates.length - 1; out > 0; out -= 1) {
    const outRates = rates[out] as Map<number, number>;
    outRates.delete(out);
    const outEndings = endings[out] as Map<Cause, number>;
    const total = sumOf(outRates.values()) + sumOf(outEndings.values());
    assert(total > 0, 'a state that is never left');
    for (let from = 0; from < out; from += 1) {
      const row = rates[from] as Map<number, number>;
      const rate = row.get(out);
      if (rate === undefined) continue;
      row.delete(out);
      const share = rate / total;
      for (const [to, onward] of outRates) if (to !== from) addTo(row, to, share * onward);
      const ends = endings[from] as Map<Cause, number>;
      for (const [cause, onward] of outEndings) addTo(ends, cause, share * onward);
      weights[from] = (weights[from] as number) + share * (weights[out] as number);
    }
  }
  const ends = endings[0] as Map<Cause, number>;
  const weight = weights[0] as number;
  return {
    /** Mean time to absorption, in the time unit of the rates; infinite if it cannot happen. */
    meanTime: weight / sumOf(ends.values()),
    /** The Markov chain's absorption rate for each cause. The rates sum to 1 / `meanTime`. */
    rateByCause: new Map([...ends].map(([cause, rate]) => [cause, rate / weight])),
  };
}
