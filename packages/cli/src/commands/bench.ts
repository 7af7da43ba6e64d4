import { S3Session } from '@azimuth/s3-protocol';
import { Argument } from 'commander';

import { readAwsSettings } from '../aws-settings';
import { runBench, WORKLOADS } from '../bench/run-bench';
import type { BenchOptions, WorkloadResult } from '../bench/run-bench';
import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { bytesOf, numberWhere, positive } from '../option-parsers';
import { renderWorkload } from '../output/bench-text';
import { ProgressBar } from '../output/progress-bar';

const SILENT_MS_MAX = 30_000;
const upTo = (max: number, parse?: (text: string) => number) =>
  numberWhere(
    (value) => Number.isInteger(value) && value >= 1 && value <= max,
    `write 1 to ${max}`,
    parse,
  );

interface BenchFlags extends Pick<BenchOptions, 'bucket' | 'clients' | 'objects' | 'seconds'> {
  readonly size?: number;
  readonly signingRegion?: string;
  readonly json: boolean;
}

export function benchCommand(context: CliContext): CliCommand {
  const command = new CliCommand('bench', context);
  return command
    .summary('measure any S3 endpoint: put, get, list and mixed')
    .description(
      'Runs each workload for some seconds, and prints throughput, latencies and a chart. It ' +
        'writes only below a new prefix, and removes its objects at the end, also after Ctrl-C. ' +
        '`mixed` is 45 % GET, 30 % HEAD, 15 % PUT and 10 % DELETE. Exits with 2 when a request failed.',
    )
    .addArgument(new Argument('[workloads...]', 'default: all').choices(WORKLOADS))
    .option(
      '--size <size>',
      'size of an object, such as 4KiB (default: 1MiB)',
      upTo(2 ** 30, bytesOf),
    )
    .option('--clients <count>', 'requests at a time', upTo(1_024), 16)
    .option('--seconds <count>', 'duration of each workload', upTo(86_400), 10)
    .option('--objects <count>', 'objects to read and to list', positive, 250)
    .option('--bucket <name>', 'an existing bucket (default: a new one, removed at the end)')
    .option('--signing-region <name>', 'default: that of the AWS variables or the profile')
    .json('print a JSON document for each workload')
    .remoteOptions()
    .action((workloads: BenchOptions['workloads'], flags: BenchFlags) =>
      bench(command, workloads, flags),
    );
}

async function bench(command: CliCommand, chosen: BenchOptions['workloads'], flags: BenchFlags) {
  const { clock, random, print, terminal } = command.context;
  const { ca, ...found } = await readAwsSettings(command.remote() ?? {}, command.context);
  const endpoint = { ...found, region: flags.signingRegion ?? found.region };
  const limits = { idleTimeoutMs: SILENT_MS_MAX, socketsMax: flags.clients, ca };
  const [bar, stop] = [new ProgressBar(terminal), new AbortController()];
  process.once('SIGINT', () => stop.abort()).once('SIGTERM', () => stop.abort());
  const onResult = (result: WorkloadResult): void => {
    bar.clear();
    print(flags.json ? JSON.stringify(result) : renderWorkload(result).join('\n'));
    if (result.operations.some(({ errors }) => errors > 0)) command.context.setExitCode(2);
  };
  await runBench(new S3Session(endpoint, command.context, limits), {
    ...flags,
    workloads: chosen.length === 0 ? WORKLOADS : chosen,
    sizeBytes: flags.size ?? 1024 * 1024,
    region: endpoint.region,
    clock,
    random,
    signal: stop.signal,
    onProgress: (share, label) => bar.draw(share, label),
    onResult,
  }).finally(() => bar.clear());
}
