import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { benchCommand } from './bench';
import { clockCommand } from './clock';
import { gameDayCommand } from './game-day';
import { rolloutCommand } from './kubernetes';
import { planCommand } from './plan';
import { profileCommand } from './profile';
import { repairCommand } from './repair';
import { storageClassCommand } from './storage-class';
import { traceCommand } from './trace';

export function clusterCommand(context: CliContext): CliCommand {
  return new CliCommand('cluster', context)
    .summary('plan, trace, test and repair the cluster, and choose its erasure profiles')
    .addCommand(planCommand(context))
    .addCommand(traceCommand(context))
    .addCommand(benchCommand(context))
    .addCommand(gameDayCommand(context))
    .addCommand(repairCommand(context))
    .addCommand(profileCommand(context))
    .addCommand(storageClassCommand(context))
    .addCommand(clockCommand(context))
    .addCommand(rolloutCommand(context));
}
