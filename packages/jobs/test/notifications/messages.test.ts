import type { VersionEvent } from '@azimuth/records';
import { EVENT_NAMES } from '@azimuth/s3-protocol';

import { listenerLine, messageOf } from '../../src/notifications/messages';
import { makeEvent, makeSource } from './make-event';

const SOURCE = makeSource(...EVENT_NAMES.map((name) => `s3:${name}`));
const by = (operation: string): object => ({ request: { operation } });
const bodyOf = (event: VersionEvent, target: string): string =>
  messageOf(SOURCE, event, target, 's3')?.body ?? '';

it.each<[Partial<VersionEvent>, object, string | undefined, string | undefined]>([
  [{}, by('PutObject'), 'ObjectCreated:Put', 'Object Created'],
  [{}, by('CopyObject'), 'ObjectCreated:Copy', 'Object Created'],
  [{ event: 'marker-created' }, {}, 'ObjectRemoved:DeleteMarkerCreated', 'Object Deleted'],
  [{ event: 'deleted', cause: 'lifecycle' }, {}, 'LifecycleExpiration:Delete', 'Object Deleted'],
  [
    { event: 'tags-changed' },
    by('DeleteObjectTagging'),
    'ObjectTagging:Delete',
    'Object Tags Deleted',
  ],
  [
    { event: 'transitioned' },
    { accessTier: 'ARCHIVE_ACCESS' },
    'IntelligentTiering',
    'Object Access Tier Changed',
  ],
  [{ event: 'transitioned' }, { accessTier: 'INFREQUENT_ACCESS' }, undefined, undefined],
  [{ event: 'lock-changed' }, by('PutObjectLegalHold'), undefined, undefined],
  [{ event: 'copy-failed' }, {}, 'Replication:OperationFailedReplication', undefined],
])('N-1, N-8: %j with %j is %s, and in EventBridge %s', (more, details, name, type) => {
  const event = makeEvent(more, details);

  expect(/"eventName":"([^"]+)/.exec(bodyOf(event, 'queue'))?.[1]).toBe(name);
  expect(/"detail-type":"([^"]+)/.exec(bodyOf(event, 'eventbridge'))?.[1]).toBe(type);
});

it('N-6, N-7: a record has the key as in a form, and a sequencer of fixed length', () => {
  const object = { key: 'a/red+flower%2B', size: 5, sequencer: '0000000000000000FF' };

  expect(JSON.parse(bodyOf(makeEvent({ key: 'a/red flower+' }), 'queue'))).toMatchObject({
    Records: [{ s3: { object } }],
  });
});

it('sends nothing to a target that no rule names', () => {
  expect(bodyOf(makeEvent(), 'other')).toBe('');
});

it('gives a repeated event the same id, and the next event another one', () => {
  const idOf = (logIndex: number) =>
    messageOf(SOURCE, makeEvent({}, { logIndex }), 'queue', 's3')?.id;

  expect(new Set([idOf(1), idOf(1), idOf(2)]).size).toBe(2);
});

it.each([
  ['s3:LifecycleExpiration:*', 's3:LifecycleExpiration:Delete'],
  ['s3:ObjectRemoved:*', 's3:ObjectRemoved:Delete'],
  ['s3:ObjectCreated:*', undefined],
])('a listener of %s hears of an expiry as %s', (asked, name) => {
  const expiry = makeEvent({ event: 'deleted', cause: 'lifecycle' });
  const line = listenerLine(SOURCE, expiry, { events: [asked], prefix: '', suffix: '' });
  expect(/"eventName":"(.*?)"/.exec(line)?.[1]).toBe(name);
});
