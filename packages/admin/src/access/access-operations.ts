/** Operations that revoke and reinstate principals. See docs/operations/revocation.md. */
import { Documents, IdentityTable } from '@azimuth/cluster-client';
import { hasCode, invalidArgument, StoreError } from '@azimuth/common';
import {
  clusterRootPrincipal,
  isRevoked,
  lineageOfKey,
  readIdentities,
  revokedKeyIds,
  roleArn,
} from '@azimuth/iam';
import { hasApplyVersion, LINEAGE_APPLY_VERSION, REVOCATION } from '@azimuth/records';
import type { RevocationRecord } from '@azimuth/records';

import { flag, reads, text, writes } from '../operation';
import type { Call, Fields } from '../operation';
import { requireTime } from '../rewind/rewind-inputs';
import { listFailOpenPolicies } from './fail-open-policies';
import { findPrincipal, holderIdOf, isRootId, nameOf } from './find-principal';
import type { Directory } from './find-principal';

const PRINCIPAL = { principal: text, subject: text.min(1).max(255).optional() };
const REVOKE = { ...PRINCIPAL, since: text.optional(), dryRun: flag, yes: flag };
const REINSTATE = { ...PRINCIPAL, undo: flag, since: text.optional() };

export const ACCESS_OPERATIONS = {
  /** Suspends a principal, and revokes its keys and all credentials derived from it. */
  RevokePrincipal: writes(REVOKE, revoke),
  /** Lifts a principal's suspension. Its revoked credentials stay invalid, unless `undo` is set. */
  ReinstatePrincipal: writes(REINSTATE, reinstate),
  ListRevocations: reads({}, listRevocations),
  ListFailOpenPolicies: reads({}, listFailOpenPolicies),
};

/** The principals that are or were revoked. */
export function listRevocations(call: Call) {
  return [...new Documents(call, REVOCATION).all()].map(([id, record]) => ({ id, ...record }));
}

async function readDirectory(call: Call): Promise<Directory> {
  const { metadata, view } = call;
  const rootAccessKeyId = call.isRootAccessKeyUnproven === true ? undefined : call.rootAccessKeyId;
  const identities = IdentityTable.of(0, (await readIdentities(metadata)).identities);
  const rootAccountId = clusterRootPrincipal(view.map().settings.clusterId).accountId;
  return { identities, rootAccountId, rootAccessKeyId };
}

async function revoke(call: Call, input: Fields<typeof REVOKE>) {
  if (!hasApplyVersion(call.view.map().settings, LINEAGE_APPLY_VERSION))
    throw new StoreError('PRECONDITION_FAILED', {
      reason: 'a server may still run an older release, which ignores revocations',
      hint: 'disable the key, and run `azimuth kms rotate-token-key`',
    });
  const revokedMs = Math.floor(call.clock.wallMs());
  const sinceMs = input.since === undefined ? 0 : requireTime(input.since);
  if (sinceMs > revokedMs) throw invalidArgument('the time is in the future');
  const directory = await readDirectory(call);
  const { id, name } = findPrincipal(input.principal, input.subject, directory);
  if (isRootId(id) && input.since === undefined && !input.dryRun && !input.yes)
    throw invalidArgument(
      `this ends every key that ${name} has ever created, also for applications and operators`,
      'list them with --dry-run; then pass --since with the time of the theft, or --yes',
    );
  const ownKeyIds = ownKeyIdsOf(id, directory);
  const change = (before: RevocationRecord | null): RevocationRecord => {
    const earlier = [...(before?.revocations ?? [])];
    // If the principal is still suspended by its last revocation, replace that revocation.
    const replaced = before?.isSuspended === true ? earlier.pop() : undefined;
    // Reinstating the root user re-enables its access key, unless the revocation lists the key id.
    // So refuse if we neither know that id nor inherit it from the revocation being `replaced`.
    if (id === directory.rootAccountId && directory.rootAccessKeyId === undefined && !replaced)
      throw invalidArgument(
        'these settings do not give the root credentials of a gateway',
        'use --endpoint, or --data on a gateway with its AZIMUTH_ACCESS_KEY and AZIMUTH_SECRET_KEY',
      );
    const keyIds = [...new Set([...(replaced?.keyIds ?? []), ...ownKeyIds])];
    return {
      name,
      isSuspended: true,
      revocations: [...earlier, { revokedMs, sinceMs, keyIds, isUndone: false }],
    };
  };
  const documents = new Documents(call, REVOCATION);
  const record = input.dryRun
    ? change(await documents.read(id))
    : await documents.update(id, change, () => payerOf(call, id, directory)).catch(adviseLocalCall);
  return { id, name, ownKeyIds, ...derivedFrom(id, record, directory) };
}

/**
 * Names the quota that a stored revocation counts against:
 * - Local calls: the system quota (undefined).
 * - Remote calls: `revocations`, so that a stolen key cannot exhaust the system quota.
 * - Remote calls for unknown ids or OpenID subjects: `revocations/other`, so that made-up ids
 *   cannot use up the space needed to revoke real users.
 */
function payerOf({ isRemote }: Call, id: string, directory: Directory): string | undefined {
  if (!isRemote) return undefined;
  return id.includes(':') || nameOf(id, directory) === id ? 'revocations/other' : 'revocations';
}

function adviseLocalCall(error: unknown): never {
  if (!hasCode(error, 'INVALID_ARGUMENT') || error.detail['isShared'] !== true) throw error;
  throw invalidArgument('the space for revocations is full', 'run it on a server, with --data');
}

/** A principal's access key ids. Omits OpenID sign-in keys, which end with their creator. */
function ownKeyIdsOf(id: string, directory: Directory): string[] {
  const { identities, rootAccountId, rootAccessKeyId } = directory;
  const stored = identities
    .list('access-key', '')
    .filter((key) => key.webIdentity === undefined && holderIdOf(key, directory) === id)
    .map(({ accessKeyId }) => accessKeyId);
  return id === rootAccountId && rootAccessKeyId !== undefined
    ? [rootAccessKeyId, ...stored]
    : stored;
}

/** Lists the revoked access keys and roles that principal `id` created, directly or indirectly. */
function derivedFrom(id: string, record: RevocationRecord, directory: Directory) {
  const revocations = new Map([[id, record]]);
  const sinceMs = record.revocations.at(-1)?.sinceMs ?? 0;
  const own = new Set(revokedKeyIds(record));
  const keys = directory.identities
    .list('access-key', '')
    .filter(({ accessKeyId }) => !own.has(accessKeyId));
  const roles = directory.identities.list('role', '');
  return {
    derivedKeys: keys
      .filter((key) => isRevoked(lineageOfKey(key), revocations))
      .map((key) => ({
        accessKeyId: key.accessKeyId,
        holder: nameOf(holderIdOf(key, directory) ?? '', directory),
      })),
    derivedRoles: roles.filter(({ lineage = [] }) => isRevoked(lineage, revocations)).map(roleArn),
    /** Access keys and roles whose creator was not recorded, such as those of release 1.0. */
    untraced: [...keys.filter(({ createdMs }) => createdMs >= sinceMs), ...roles]
      .filter(({ lineage, isDeclared }) => lineage === undefined && !isDeclared)
      .map((each) => ('roleId' in each ? roleArn(each) : each.accessKeyId)),
  };
}

async function reinstate(call: Call, input: Fields<typeof REINSTATE>) {
  const { id, name } = findPrincipal(input.principal, input.subject, await readDirectory(call));
  const sinceMs = input.since === undefined ? null : requireTime(input.since);
  if (sinceMs !== null && !input.undo) throw invalidArgument('--since needs --undo');
  await new Documents(call, REVOCATION).update(id, (before) => {
    if (before === null || !(before.isSuspended || input.undo))
      throw invalidArgument(`${name} is not suspended`, 'see `azimuth access list`');
    if (!input.undo) return { ...before, isSuspended: false };
    // A caller without the cluster secret (`isRemote`) may undo only the current suspension.
    // Otherwise a thief with one admin access key could make every revoked key valid again.
    if (call.isRemote && (!before.isSuspended || sinceMs !== null))
      throw invalidArgument(
        'undoing a past revocation needs the cluster secret',
        'run it on a server, with --data',
      );
    return undone(before, sinceMs);
  });
  return { id, name };
}

/** Undoes a principal's last revocation, or all since `sinceMs`. Null means: delete `record`. */
function undone(record: RevocationRecord, sinceMs: number | null): RevocationRecord | null {
  const first =
    sinceMs === null
      ? record.revocations.length - 1
      : record.revocations.findIndex(({ revokedMs }) => revokedMs >= sinceMs);
  if (first < 0) throw invalidArgument('there is no revocation since that time');
  // A credential records how many revocations preceded it, so the list must not shrink. The
  // exception is a sole revocation that still suspends the principal: no credential counts it.
  if (record.isSuspended && record.revocations.length === 1) return null;
  const revocations = record.revocations.map((each, at) =>
    at < first ? each : { ...each, isUndone: true },
  );
  return { ...record, isSuspended: false, revocations };
}
