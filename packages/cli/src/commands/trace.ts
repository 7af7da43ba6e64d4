import type { TraceStep } from '@azimuth/admin';
import { counted } from '@azimuth/common';

import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { positive } from '../option-parsers';
import { renderBytes, renderTime } from '../output/table';

export function traceCommand(context: CliContext): CliCommand {
  return new CliCommand('trace', context)
    .summary('follow the requests of all gateways, and see where each spends its time')
    .description(
      'Prints each request when it has ended. `admission` is the signature, the permissions and ' +
        'the wait for a turn. Names in capitals are calls to the metadata. `read-body` and ' +
        '`write-body` include the waits for the client. A request must match all filters.',
    )
    .option('--bucket <name>', 'only requests for this bucket')
    .option('--prefix <text>', 'only keys that begin with this')
    .option('--operation <name>', 'only this operation, such as PutObject')
    .option('--principal <text>', 'only senders with this in their ARN: an account id or a name')
    .option('--errors', 'only requests that have failed', false)
    .option('--slower-than <ms>', 'only requests that took at least this long', positive)
    .option('--seconds <count>', 'stop after this time (default: a day)', positive)
    .json('print a JSON document for each request')
    .calls('TraceRequests', {
      fields: { slowerThan: 'slowerThanMs', seconds: 'timeLimitSeconds' },
      progress: describeStep,
      mustArrive: true,
    });
}

function describeStep(step: TraceStep): string {
  const { gateway } = step;
  if ('isAnswering' in step)
    return `${gateway} ${step.isAnswering ? 'is traced' : 'does not respond'}`;
  if ('skipped' in step)
    return `${gateway}: ${counted(step.skipped, 'request')} not shown; add a filter`;
  const { bucket, key, status, errorCode, durationMs, receivedBytes, sentBytes } = step;
  const target = bucket === null ? '-' : JSON.stringify(key === null ? bucket : `${bucket}/${key}`);
  const spans = step.spans.map(([name, ms]) => `${name} ${ms.toFixed(1)}`).join(', ');
  return [
    renderTime(step.timeMs).slice(11, -1),
    gateway,
    `${status}${errorCode === null ? '' : ` ${errorCode}`}`,
    step.operation,
    target,
    `in ${renderBytes(receivedBytes)} out ${renderBytes(sentBytes)}`,
    `${durationMs.toFixed(1)} ms${spans === '' ? '' : ` (${spans})`}`,
    `${step.principal.replace(/^arn:aws:\w+::/, '')} at ${step.sourceIp}`,
  ].join('  ');
}
