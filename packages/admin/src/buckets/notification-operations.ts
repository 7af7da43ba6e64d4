/** Admin operations on the endpoints to which buckets can send event notifications. */
import { indexGroupsOf, readEventLogs } from '@azimuth/cluster-client';
import { addTo, getOrAdd, invalidArgument, encryptText } from '@azimuth/common';
import {
  describeFailure,
  notificationConsumer,
  PROTOCOLS,
  readAccounts,
  targetPurpose,
  Targets,
  testMessage,
} from '@azimuth/jobs';
import type { TargetRecord } from '@azimuth/jobs';
import { notificationOf, notificationTargetsOf, targetOfArn } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { requireRootKey } from '../cluster-access';
import { reads, text, writes } from '../operation';
import type { Call, Fields } from '../operation';
import { bucketNamed, mapBuckets } from './bucket-records';

const TARGET = {
  name: text,
  /** The target's URL. It may contain credentials, so it is stored encrypted. */
  url: text,
  /** Topic, by default `name`. A line break would inject a command into protocols like NATS. */
  topic: text.refine((topic) => !/\p{Cc}/u.test(topic), 'has a control character').optional(),
  format: z.enum(['s3', 'eventbridge']).default('s3'),
  /** Ids of the accounts that may use the target, or `*`. Default: the root account. */
  accounts: z.array(text).optional(),
  /** The bucket that takes the events which are not delivered after `deadAfterSeconds`. */
  deadLetters: text.optional(),
  deadAfterSeconds: z.int().positive().default(86_400),
};

export const NOTIFICATION_OPERATIONS = {
  SetNotificationTarget: writes(TARGET, setNotificationTarget),
  TestNotificationTarget: writes({ name: text }, async (call, { name }) => {
    const [targets, record] = [new Targets(call), await notificationTargetNamed(call, name)];
    const nowMs = call.clock.wallMs();
    await targets
      .publish(name, record, testMessage('', String(nowMs), nowMs))
      .catch((error: unknown) => {
        throw invalidArgument(`cannot deliver to ${record.shownUrl}: ${describeFailure(error)}`);
      })
      .finally(() => targets.close());
    return { shownUrl: record.shownUrl };
  }),
  ListNotificationTargets: reads({}, listNotificationTargets),
  /** Removes a target, and returns the buckets that still use it. Their events stay queued. */
  RemoveNotificationTarget: writes({ name: text }, async (call, { name }) => {
    await notificationTargetNamed(call, name);
    await new Targets(call).records.update(name, () => null);
    return { buckets: (await bucketsByTarget(call)).get(name) ?? [] };
  }),
};

/** Reads a notification target. @throws StoreError INVALID_ARGUMENT if it does not exist */
export async function notificationTargetNamed(call: Call, name: string): Promise<TargetRecord> {
  const record = await new Targets(call).records.read(name);
  if (record !== null) return record;
  throw invalidArgument(
    `there is no target ${name}`,
    'see `azimuth bucket notification target list`',
  );
}

async function setNotificationTarget(call: Call, input: Fields<typeof TARGET>) {
  const { accounts: known, rootAccountId } = await readAccounts(call);
  const { name, topic = name, format, accounts = [rootAccountId], deadLetters } = input;
  const arn = `arn:aws:sqs:${call.view.map().settings.region}:${rootAccountId}:${name}`;
  const url = URL.canParse(input.url) ? new URL(input.url) : null;
  const unknown = accounts.find((id) => id !== '*' && known.byAccountId(id) === null);
  if (targetOfArn(arn) !== name)
    throw invalidArgument('a name has 1 to 80 letters, digits, dots, hyphens or underscores');
  if (url === null || !PROTOCOLS.includes(url.protocol))
    throw invalidArgument(`the URL must begin with one of ${PROTOCOLS.join(' ')}`);
  // Without a host, client libraries would connect to the gateway's own machine.
  if (url.hostname === '') throw invalidArgument('the URL has no host');
  if (unknown !== undefined) throw invalidArgument(`there is no account ${unknown}`);
  const bucket = deadLetters === undefined ? undefined : await bucketNamed(call, deadLetters);
  const afterMs = input.deadAfterSeconds * 1_000;
  const rootKey = await requireRootKey(call);
  await new Targets(call).records.update(name, () => ({
    sealedUrl: encryptText(rootKey, targetPurpose(name), url.href),
    shownUrl: `${url.protocol}//${url.host}`,
    topic,
    format,
    accounts,
    deadLetters: bucket && { name: bucket.name, bucketId: bucket.bucketId, afterMs },
  }));
  return { arn };
}

async function listNotificationTargets(call: Call) {
  const waiting = new Map<string, number>();
  // Query one Raft group at a time to bound memory: each response can list every bucket.
  for (const group of indexGroupsOf(call.view.map()))
    for (const { next, consumers } of await readEventLogs(call.metadata, group, call.signal))
      for (const { name, position } of consumers) addTo(waiting, name, next - position);
  const buckets = await bucketsByTarget(call);
  return [...new Targets(call).records.all()].map(([name, { shownUrl, topic, deadLetters }]) => ({
    name,
    shownUrl,
    topic,
    deadLetters: deadLetters?.name ?? null,
    buckets: buckets.get(name) ?? [],
    waitingEvents: waiting.get(notificationConsumer(name)) ?? 0,
  }));
}

async function bucketsByTarget(call: Call): Promise<ReadonlyMap<string, readonly string[]>> {
  const names = new Map<string, string[]>();
  await mapBuckets(call, (bucket) => {
    for (const target of new Set(notificationTargetsOf(notificationOf(bucket))))
      getOrAdd(names, target, () => []).push(bucket.name);
  });
  return names;
}
