/** Operations that audit bucket settings and the trail of Object Lock decisions. */
import { indexGroupsOf, parseIndexGroup } from '@azimuth/cluster-client';
import { mapLimited } from '@azimuth/common';
import { AUDIT_SCHEDULE_NAME, auditBuckets, auditSchedules, baselineSchema } from '@azimuth/jobs';
import type { AuditedBucket } from '@azimuth/jobs';
import { indexGroupOfKey } from '@azimuth/records';
import type { LockDecision, LockTrailRecovery } from '@azimuth/records';
import * as z from 'zod';

import { bucketNamed } from '../buckets/bucket-records';
import { readLockTrail, verifyLockTrail } from '../buckets/lock-audit';
import { reads, text, writes } from '../operation';
import type { Call } from '../operation';

const baseline = baselineSchema.default({ rules: [] });
const anchor = z.strictObject({ group: text, length: z.int(), hash: text });

/**
 * One result of verifying the Object Lock audit trail, which is a hash chain per index group. It is
 * a problem, a disaster recovery noted in a chain, or a chain's length and final hash.
 */
type LockFinding =
  | { readonly problem: string }
  | { readonly group: string; readonly recovery: LockTrailRecovery }
  | z.infer<typeof anchor>;

export const AUDIT_OPERATIONS = {
  /** Audits the named buckets, or all buckets if `names` is empty. */
  AuditBuckets: reads({ names: z.array(text).default([]), baseline }, async (call, input) => {
    const named = await mapLimited([...new Set(input.names)], 1, (name) => bucketNamed(call, name));
    const chosen = named.length === 0 ? undefined : named;
    const buckets: AuditedBucket[] = [];
    for await (const bucket of auditBuckets(call, input.baseline, chosen)) {
      call.signal.throwIfAborted();
      buckets.push(bucket);
    }
    return buckets;
  }),
  SetAuditReport: writes({ bucket: text, baseline }, async (call, input) => {
    const { name, bucketId } = await bucketNamed(call, input.bucket);
    const schedule = { bucket: { name, bucketId }, baseline: input.baseline, writtenMs: 0 };
    await auditSchedules(call).update(AUDIT_SCHEDULE_NAME, () => schedule);
  }),
  RemoveAuditReport: writes({}, (call) =>
    auditSchedules(call).update(AUDIT_SCHEDULE_NAME, () => null),
  ),
  /** Verifies the hash-chained Object Lock audit logs. `anchors` are chain heads saved earlier. */
  VerifyLockTrail: reads(
    { anchors: z.array(anchor).default([]) },
    async ({ metadata, view, clock, signal, report }: Call<LockFinding>, input) => {
      const anchors = new Map(input.anchors.map((each) => [each.group, each]));
      let problems = 0;
      const reportProblem = (problem: string): Promise<void> => {
        problems += 1;
        return report({ problem });
      };
      const names = indexGroupsOf(view.map());
      // Report each index group that had audit entries at an earlier check, but no longer exists.
      for (const { group, length } of input.anchors) {
        if (length > 0 && !names.some((name) => parseIndexGroup(name).group === group))
          await reportProblem(
            `${group}: the group and its trail are gone since the anchor was saved`,
          );
      }
      for (const name of names) {
        const { group } = parseIndexGroup(name);
        const check = {
          group: name,
          anchor: anchors.get(group),
          clock,
          signal,
          report: reportProblem,
          isOwn: (entry: LockDecision) => indexGroupOfKey(entry, names.length) === group,
        };
        const onRecovery = (recovery: LockTrailRecovery) => report({ group, recovery });
        const end = { group, ...(await verifyLockTrail(metadata, { ...check, onRecovery })) };
        await report(end);
        anchors.set(group, end);
      }
      return { problems, anchors: [...anchors.values()] };
    },
  ),
  /** Streams the Object Lock audit entries of one or all buckets, as JSON exactly as stored. */
  ListLockDecisions: reads({ bucket: text.optional() }, async (call: Call<string>, input) => {
    const bucket = input.bucket === undefined ? null : await bucketNamed(call, input.bucket);
    const groups = indexGroupsOf(call.view.map());
    for (const name of groups) {
      // When a Raft group splits, both halves keep its audit log. To avoid duplicates, show an
      // entry only from the group that now owns its object key.
      const isShown = (entry: LockDecision): boolean =>
        (bucket === null || entry.bucketId === bucket.bucketId) &&
        indexGroupOfKey(entry, groups.length) === parseIndexGroup(name).group;
      for await (const { decision } of readLockTrail(call.metadata, name, call.signal)) {
        const entry = JSON.parse(decision) as LockDecision | LockTrailRecovery;
        // A `recover` entry records a disaster recovery of the whole cluster, so always show it.
        if (entry.action === 'recover' || isShown(entry)) await call.report(decision);
      }
    }
  }),
};
