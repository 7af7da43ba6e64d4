import { invalidArgument } from '@azimuth/common';

/** How a link treats the bytes of one direction. */
export interface LinkRule {
  /** True drops all bytes silently, like a firewall that drops packets. */
  readonly isCut: boolean;
  readonly delayMs: number;
  /** The bandwidth limit; null for none. */
  readonly bytesPerSecond: number | null;
  /**
   * Share of TCP segments that are lost, from 0 to 1. TCP sends them again, so the connection only
   * pauses: 200 ms, doubled with each further loss in a row. After many losses in a row the
   * connection is reset.
   */
  readonly lossRate: number;
}

export const HEALTHY_LINK: LinkRule = {
  isCut: false,
  delayMs: 0,
  bytesPerSecond: null,
  lossRate: 0,
};

export interface ScopedRule {
  readonly from: string;
  readonly to: string;
  readonly rule: LinkRule;
}

export interface LinkEnd {
  readonly nodeId: string;
  readonly zone: string;
}

const DELAY_MS_MAX = 60_000;

/** Validates a link rule. @throws StoreError INVALID_ARGUMENT */
export function checkRule({ delayMs, bytesPerSecond, lossRate }: LinkRule): void {
  const isValid =
    delayMs >= 0 &&
    delayMs <= DELAY_MS_MAX &&
    (bytesPerSecond === null || bytesPerSecond > 0) &&
    lossRate >= 0 &&
    lossRate < 1;
  if (isValid) return;
  throw invalidArgument(
    `the delay must be 0 to ${DELAY_MS_MAX} ms, the loss 0 to below 1, the limit above 0`,
  );
}

/**
 * The rules for the links of a region. If several rules match a link, the latest one applies. A
 * rule for a node can therefore override an earlier rule for its zone.
 */
export class LinkRules {
  #rules: readonly ScopedRule[] = [];
  readonly #listeners = new Set<() => void>();

  /** Sets the network faults between two zones or nodes. A rule without faults clears them. */
  set(scoped: ScopedRule): void {
    const { from, to, rule } = scoped;
    const others = this.#rules.filter((each) => each.from !== from || each.to !== to);
    this.#rules = isHealthy(rule) ? others : [...others, scoped];
    this.#changed();
  }

  clear(): void {
    this.#rules = [];
    this.#changed();
  }

  ruleOf(from: LinkEnd, to: LinkEnd): LinkRule {
    const isAt = (scope: string, end: LinkEnd): boolean =>
      scope === end.zone || scope === end.nodeId;
    return (
      this.#rules.findLast((each) => isAt(each.from, from) && isAt(each.to, to))?.rule ??
      HEALTHY_LINK
    );
  }

  /** Calls `listener` after each change. Returns a function that unsubscribes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #changed(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}

function isHealthy({ isCut, delayMs, bytesPerSecond, lossRate }: LinkRule): boolean {
  return !isCut && delayMs === 0 && bytesPerSecond === null && lossRate === 0;
}
