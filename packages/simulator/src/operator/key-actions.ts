/** Key rotation actions. See "Rotate" in docs/operations/encryption.md and server.md. */
import { pick } from '../choice';
import type { Settings } from '../deployment';
import { Model } from '../model/model';
import { procedure, task, whenHealthy } from './procedure';
import { Backups } from './recovery-actions';
import type { RegionAdmin } from './region-admin';
import { untilHealthy } from './repair';
import { untilReady, whileStopped } from './restart';

const KEY_BYTES = 32;

/** Applies new settings with a rolling restart. */
async function roll(admin: RegionAdmin, settings: Settings): Promise<void> {
  for (const server of admin.region.servers) {
    await whileStopped(admin, `new ${Object.keys(settings).join()}`, [server], () => {
      server.settings = { ...server.settings, ...settings };
    });
    await untilReady(admin, [server]);
    await untilHealthy(admin);
  }
}

async function rotate(admin: RegionAdmin, setting: string, fresh: string, old: string) {
  await roll(admin, { [setting]: `${fresh},${old}` });
  await admin.ensure('ResealSecrets', {});
  await roll(admin, { [setting]: fresh });
  // The last backup is encrypted with the key just discarded, so never try to restore it.
  admin.run.shared(Backups).last.delete(admin.region);
  admin.run.cover(`rotated ${setting}`);
}

export const KEY_ACTIONS = [
  task({
    name: 'rotate-kms-key',
    weight: 3,
    operations: ['RotateKey', 'EnableKey', 'ResetKeyPolicy'],
    run: (admin, random) =>
      admin.change(pick(random, ['RotateKey', 'RotateKey', 'EnableKey', 'ResetKeyPolicy']), {
        key: admin.run.shared(Model).of(admin.region).kmsKeyId,
      }),
  }),
  task({
    name: 'maintain-keyring',
    weight: 1,
    operations: ['RotateTokenKey', 'RestoreKeyring', 'PruneKeyring'],
    run: (admin, random) =>
      random.below(3) === 0
        ? admin.command(admin.nextServer(), 'kms', 'prune')
        : admin.change(pick(random, ['RotateTokenKey', 'RestoreKeyring']), {}),
  }),
  procedure({
    name: 'rotate-root-key',
    weight: 1,
    operations: ['ResealSecrets'],
    run: (admin, random) =>
      whenHealthy(admin, ['down', [admin.nextServer()]], async () => {
        const { exitCode, stdout } = await admin.command(admin.nextServer(), 'server', 'root-key');
        const fresh = random.bytes(KEY_BYTES).toString('base64');
        if (exitCode === 0) await rotate(admin, 'rootKey', fresh, stdout.trim());
      }),
  }),
  procedure({
    name: 'rotate-cluster-secret',
    weight: 1,
    operations: ['ResealSecrets'],
    run: (admin, random) =>
      whenHealthy(admin, ['down', [admin.nextServer()]], async () => {
        const old = String(admin.nextServer().settings['clusterSecret']);
        const fresh = random.bytes(KEY_BYTES).toString('hex');
        await roll(admin, { clusterSecret: `${old},${fresh}` });
        await rotate(admin, 'clusterSecret', fresh, old);
      }),
  }),
];
