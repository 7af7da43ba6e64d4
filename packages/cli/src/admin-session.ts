import { connectRegions } from '@azimuth/admin';
import type {
  AdminCaller,
  InputOf,
  OperationName,
  RegionAccess,
  ResultOf,
  StepOf,
} from '@azimuth/admin';
import { rootKeysOf } from '@azimuth/cluster-client';
import { getOrAdd, required } from '@azimuth/common';

import type { CliContext } from './cli-context';
import { connect, settingsAt } from './cluster-location';
import type { ClusterLocation } from './cluster-location';
import { ProgressBar } from './output/progress-bar';

export type Lines = string | readonly string[];

/** How a command prints an admin operation's result and progress. Omitted parts print nothing. */
export interface Output<Name extends OperationName> {
  readonly text?: (result: ResultOf<Name>, input: InputOf<Name>) => Lines;
  /** The values that `--json` prints instead of `text`, one per line. Default: the result. */
  readonly json?: (result: ResultOf<Name>, input: InputOf<Name>) => readonly unknown[];
  /** Renders one progress step. `--json` prints the step itself. */
  readonly progress?: (step: StepOf<Name>, input: InputOf<Name>) => Lines;
  /** The completed fraction at a step, from 0 to 1, for the progress bar. */
  readonly share?: (step: StepOf<Name>) => number | undefined;
  readonly exitCode?: (result: ResultOf<Name>) => number;
  /** True when the command must fail if its output cannot be written. */
  readonly mustArrive?: boolean;
}

/** Calls admin operations, and prints what they return. It connects at the first call. */
export class AdminSession {
  readonly context: CliContext;
  readonly #locations: readonly ClusterLocation[];
  readonly #isJson: boolean;
  readonly #bar: ProgressBar;
  readonly #connections = new Map<ClusterLocation, Promise<AdminCaller>>();

  /** @param locations how to reach each region. Operations go to the first one by default. */
  constructor(context: CliContext, locations: readonly ClusterLocation[], isJson = false) {
    this.context = context;
    this.#locations = locations;
    this.#isJson = isJson;
    this.#bar = new ProgressBar(context.terminal);
  }

  /** The admin API of the session's target region, for calls that print nothing. */
  get api(): Pick<AdminCaller, 'call'> {
    return this.#apiAt(required(this.#locations[0], 'location'));
  }

  /** The unverified root keys in the local settings, by fingerprint. Empty for a remote cluster. */
  rootKeys(): ReadonlyMap<string, Buffer> {
    const location = required(this.#locations[0], 'location');
    return rootKeysOf(location.remote ? null : settingsAt(location, this.context).rootKey);
  }

  /** Connects to each region that this session targets, and prints why any is unreachable. */
  async regions(): Promise<readonly RegionAccess[]> {
    const endpoints = this.#locations.map((each) => ({
      ...this.#apiAt(each),
      label: labelOf(each),
    }));
    const { regions, notes } = await connectRegions(endpoints, this.context.clock);
    await this.show([], () => notes);
    return regions;
  }

  async call<Name extends OperationName>(
    name: Name,
    input: InputOf<Name>,
    output: Output<Name> = {},
  ): Promise<ResultOf<Name>> {
    const {
      text,
      json = (result: unknown) => [result],
      progress,
      share,
      exitCode,
      mustArrive,
    } = output;
    const onProgress = async (steps: readonly StepOf<Name>[]): Promise<void> => {
      if (progress === undefined) return;
      await this.show(steps, () => steps.flatMap((step) => progress(step, input)), mustArrive);
      const done = steps.map((step) => share?.(step)).findLast((each) => each !== undefined);
      if (done !== undefined) this.#bar.draw(done);
    };
    const result = await this.api
      .call(name, input, { onProgress })
      .finally(() => this.#bar.clear());
    if (text !== undefined)
      await this.show(json(result, input), () => text(result, input), mustArrive);
    if (exitCode !== undefined) this.context.setExitCode(exitCode(result));
    return result;
  }

  /** Prints `documents` with `--json`, else `text`. With `mustArrive`, a failed write throws. */
  async show(documents: readonly unknown[], text: () => Lines, mustArrive = false): Promise<void> {
    const lines = this.#isJson ? documents.map((each) => JSON.stringify(each)) : [text()].flat();
    if (lines.length === 0) return;
    this.#bar.clear();
    const output = lines.join('\n');
    if (mustArrive) await this.context.write(`${output}\n`);
    else this.context.print(output);
  }

  #apiAt(location: ClusterLocation): Pick<AdminCaller, 'call'> {
    return { call: async (...args) => (await this.#connection(location)).call(...args) };
  }

  /** Returns the cached connection to a location, or reconnects if it has failed or broken. */
  async #connection(location: ClusterLocation): Promise<AdminCaller> {
    const open = () => getOrAdd(this.#connections, location, () => connect(location, this.context));
    const known = this.#connections.get(location);
    if (known === undefined) return open();
    const isBroken = await known.then(
      (caller) => caller.isBroken?.() ?? false,
      () => true,
    );
    if (isBroken && this.#connections.get(location) === known) this.#connections.delete(location);
    return open();
  }

  async close(): Promise<void> {
    const connections = [...this.#connections.values()];
    await Promise.allSettled(connections.map(async (each) => (await each).close()));
  }

  async use<Result>(work: (admin: this) => Promise<Result>): Promise<Result> {
    try {
      return await work(this);
    } finally {
      await this.close();
    }
  }
}

function labelOf({ remote, config, region, data }: ClusterLocation): string {
  return remote?.endpoint ?? remote?.profile ?? config ?? region ?? data ?? 'the endpoint';
}
