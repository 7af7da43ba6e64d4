import { hasCode, parseConfig, StoreError } from '@azimuth/common';
import type { Service } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';
import { runServer } from '@azimuth/server';
import { Command } from 'commander';
import * as z from 'zod';

import { AdminSession } from '../admin-session';
import { CliCommand } from '../cli-command';
import type { CliContext } from '../cli-context';
import { startCosiDriver } from '../kubernetes/cosi-driver';
import { podApi } from '../kubernetes/kubernetes-api';
import { planRelease, runController } from '../kubernetes/rollout-controller';
import type { StoreControl } from '../kubernetes/rollout-controller';
import { positive } from '../option-parsers';
import { runServiceProcess } from '../service-process';

const POLL_MS = 1_000;
/** The COSI driver's settings. It is an S3 and IAM client, so it needs no cluster secret. */
const cosiSchema = z.object({
  accessKey: z.string().min(1),
  secretKey: z.string().min(1),
  region: z.string().default('us-east-1'),
});

export function rolloutCommand(context: CliContext): Command {
  const command = new CliCommand('rollout', context)
    .summary('show or await the upgrade of a Helm release')
    .description(
      'Says whether all pods are up to date and protection is full. Exits with 2 when not. Run it ' +
        'in the pod of the controller: kubectl exec deploy/azimuth-controller -- azimuth cluster rollout',
    )
    .option('--wait', 'print each step until the upgrade is done', false)
    .option('--timeout <seconds>', 'stop waiting after this time', positive, 3_600)
    .json('print a JSON document for each step')
    .action((flags: { readonly wait: boolean; readonly timeout: number }, self: CliCommand) =>
      followRollout(self, flags.wait ? flags.timeout : 0),
    );
  command
    .command('controller')
    .description('upgrade the pods zone by zone; the Helm chart runs this')
    .action(() => runServiceProcess(context, () => Promise.resolve(startController(context))));
  return command;
}

export function cosiCommand(context: CliContext): Command {
  return new Command('cosi')
    .description('run the driver for BucketClaims and BucketAccesses; the Helm chart runs this')
    .requiredOption('--name <name>', 'driverName of the BucketClasses')
    .requiredOption('--endpoint <url>', 'S3 endpoint that applications use')
    .option('--socket <path>', 'Unix socket for the sidecar', '/var/lib/cosi/cosi.sock')
    .action((flags: Readonly<Record<'name' | 'endpoint' | 'socket', string>>) => {
      const endpoint = {
        ...parseConfig(cosiSchema, { env: context.env }, context.files),
        url: flags.endpoint,
      };
      return runServiceProcess(context, () =>
        startCosiDriver({ ...flags, endpoint, clock: context.clock }),
      );
    });
}

async function followRollout(command: CliCommand, seconds: number): Promise<void> {
  const { context } = command;
  const { clock, env } = context;
  const [api, store] = [podApi(env), storeControl(context)];
  const deadlineMs = clock.monotonicMs() + 1000 * seconds;
  for (let last = ''; ;) {
    const { isDone, text } = await planRelease(api, store).catch((error: unknown) => {
      if (!hasCode(error, 'UNAVAILABLE')) throw error;
      return { isDone: false, text: error.message };
    });
    if (text !== last) await command.show([{ isDone, text }], () => text);
    last = text;
    context.setExitCode(isDone ? 0 : 2);
    if (isDone || clock.monotonicMs() >= deadlineMs) return;
    await clock.sleep(POLL_MS);
  }
}

function startController(context: CliContext): Service {
  const { clock, env } = context;
  const parts = {
    api: podApi(env),
    store: storeControl(context),
    clock,
    logger: systemHost.process.createLogger('info', { role: 'controller' }),
  };
  // Run a server without roles, to give this pod admin credentials and health endpoints. Do not
  // await it: the controller must also work while the cluster's servers cannot start.
  void runServer({ env, flags: { roles: [] } }, systemHost);
  const stopped = new AbortController();
  const running = runController(parts, stopped.signal);
  return {
    close() {
      stopped.abort();
      return running;
    },
  };
}

/** Implements `StoreControl` with the admin API. Works once this pod is in the Azimuth cluster. */
function storeControl(context: CliContext): StoreControl {
  const open = () => new AdminSession(context, [{ data: context.env['AZIMUTH_DATA'] }]);
  let admin = open();
  return {
    state: () =>
      admin.call('GetRolloutState', {}).catch(async (error: unknown) => {
        if (!(error instanceof StoreError)) throw error;
        // Reconnect to find the metadata nodes again: a backup restore may have replaced them all.
        await admin.close();
        admin = open();
        const gap = 'a response from the cluster';
        return { gap, maintainedZone: null, isVacated: false, hurtZones: [] };
      }),
    vacate: (zone) => admin.call('VacateZone', { zone }),
    resume: (zone) => admin.call('ResumeZone', { zone }),
  };
}
