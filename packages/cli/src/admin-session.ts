import { callOperation } from '@azimuth/admin';
import type { ClusterAccess, InputOf, OperationName, ResultOf, StepOf } from '@azimuth/admin';
import { required } from '@azimuth/common';

import type { CliContext } from './cli-context';
import { exitAfterOutput } from './exit';
import { openCluster } from './open-cluster';
import type { ClusterLocation } from './open-cluster';

type Lines = string | readonly string[];

/** What a command makes of an operation. It prints only the parts that are named here. */
export interface Output<Name extends OperationName> {
  /** Renders the result. */
  readonly text?: (result: ResultOf<Name>, input: InputOf<Name>) => Lines;
  /** The documents that `--json` prints instead of `text`, one a line. Default: the result. */
  readonly json?: (result: ResultOf<Name>, input: InputOf<Name>) => readonly unknown[];
  /** Renders a step of the progress. `--json` prints the step itself. */
  readonly progress?: (step: StepOf<Name>, input: InputOf<Name>) => Lines;
  readonly exitCode?: (result: ResultOf<Name>) => number;
  /** True for data whose loss matters: the command then fails when the output does not take it. */
  readonly mustArrive?: boolean;
}

/** Calls admin operations, and prints what they return. It connects at the first call. */
export class AdminSession {
  readonly #context: CliContext;
  readonly #locations: readonly ClusterLocation[];
  readonly #isJson: boolean;
  #regions: readonly ClusterAccess[] = [];

  /** @param locations the region that the operations are for, and then the other regions */
  constructor(context: CliContext, locations: readonly ClusterLocation[], isJson = false) {
    this.#context = context;
    this.#locations = locations;
    this.#isJson = isJson;
  }

  /** @throws StoreError as `openCluster`; the next use tries again */
  get cluster(): ClusterAccess {
    if (this.#regions.length === 0)
      this.#regions = this.#locations.map((location) => openCluster(location, this.#context));
    return required(this.#regions[0], 'region');
  }

  async call<Name extends OperationName>(
    name: Name,
    input: InputOf<Name>,
    { text, json = (result) => [result], progress, exitCode, mustArrive }: Output<Name> = {},
  ): Promise<ResultOf<Name>> {
    const result = await callOperation(this.cluster, name, input, {
      otherRegions: this.#regions.slice(1),
      onProgress: async (steps) => {
        if (progress === undefined) return;
        await this.show(steps, () => steps.flatMap((step) => progress(step, input)), mustArrive);
      },
    });
    if (text !== undefined)
      await this.show(json(result, input), () => text(result, input), mustArrive);
    if (exitCode !== undefined) process.exitCode = exitCode(result);
    return result;
  }

  /** Prints the documents with `--json`, and otherwise the text. */
  async show(documents: readonly unknown[], text: () => Lines, mustArrive = false): Promise<void> {
    const lines = this.#isJson ? documents.map((each) => JSON.stringify(each)) : [text()].flat();
    if (lines.length === 0) return;
    if (mustArrive) await this.#context.write(`${lines.join('\n')}\n`);
    else this.#context.print(lines.join('\n'));
  }

  async close(): Promise<void> {
    await Promise.all(this.#regions.map((region) => region.close()));
  }

  /** Runs `work`, and then closes the connections. */
  async use<Result>(work: (admin: this) => Promise<Result>): Promise<Result> {
    try {
      return await work(this);
    } finally {
      await this.close();
    }
  }

  /** As `use`, and then ends the process. */
  async useAndExit(work: (admin: this) => Promise<unknown>): Promise<never> {
    await this.use(work);
    return exitAfterOutput();
  }
}
