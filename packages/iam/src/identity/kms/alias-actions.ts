import { requireEnabled } from '@azimuth/cluster-client';
import type { KeyRecord } from '@azimuth/cluster-client';
import * as z from 'zod';

import {
  KeyId,
  kmsAction,
  KmsError,
  ownKey,
  page,
  PAGING,
  requireAction,
  requireQuota,
} from './kms-action';
import type { KmsActions, KmsCall } from './kms-action';

const ALIASES_PER_ACCOUNT_MAX = 2_000;
const AliasName = z
  .string()
  .regex(/^alias\/(?!aws\/)[\w/-]{1,250}$/, 'must begin with alias/, but not with alias/aws/');

export const ALIAS_ACTIONS: KmsActions = {
  CreateAlias: kmsAction({ AliasName, TargetKeyId: KeyId }, (input, call) => {
    requireQuota(aliasesOf(call).length, ALIASES_PER_ACCOUNT_MAX, 'aliases');
    return setAlias(call, input.AliasName, null, input.TargetKeyId);
  }),
  UpdateAlias: kmsAction({ AliasName, TargetKeyId: KeyId }, async (input, call) =>
    setAlias(call, input.AliasName, await ownKey(call, input.AliasName), input.TargetKeyId),
  ),
  DeleteAlias: kmsAction({ AliasName }, async (input, call) =>
    setAlias(call, input.AliasName, await ownKey(call, input.AliasName), null),
  ),
  ListAliases: kmsAction({ KeyId: KeyId.optional(), ...PAGING }, async (input, call) => {
    await requireAction(call);
    const key =
      input.KeyId === undefined
        ? null
        : await call.kms.keyring.resolve(call.principal.accountId, input.KeyId);
    return page(
      'Aliases',
      aliasesOf(call).filter(({ TargetKeyId }) => key === null || TargetKeyId === key.keyId),
      (alias) => alias.AliasName,
      input,
    );
  }),
};

function aliasesOf({
  kms: { keyring },
  principal,
}: KmsCall): Record<'AliasName' | 'AliasArn' | 'TargetKeyId', string>[] {
  const prefix = `${principal.accountId}:`;
  return [...keyring.aliases.all()]
    .filter(([name]) => name.startsWith(prefix))
    .map(([name, TargetKeyId]) => ({
      AliasName: name.slice(prefix.length),
      AliasArn: keyring.arnPrefix + name,
      TargetKeyId,
    }));
}

/** Creates (no `from`), moves or deletes (no `to`) an alias. Callers must authorize `from`. */
async function setAlias(
  call: KmsCall,
  alias: string,
  from: KeyRecord | null,
  to: string | null,
): Promise<object> {
  const { keyring } = call.kms;
  const name = `${call.principal.accountId}:${alias}`;
  await requireAction(call, keyring.arnPrefix + name);
  const target = to === null ? null : await ownKey(call, to);
  if (target?.state === 'PendingDeletion') requireEnabled(target);
  const store = () =>
    keyring.aliases.update(
      name,
      (keyId) => {
        if (keyId !== (from?.keyId ?? null))
          throw new KmsError(
            'AlreadyExists',
            `An alias with the name ${keyring.arnPrefix}${name} already exists`,
          );
        return target?.keyId ?? null;
      },
      () => call.principal.accountId,
    );
  await keyring.limiter.changeDocument(call.principal.accountId, store, () => name);
  return {};
}
