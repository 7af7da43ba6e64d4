import { seededRandom, silentLogger, systemClock } from '@azimuth/common';

import { MessageRefused } from '../../src/notifications/brokers/broker';
import { Notifier } from '../../src/notifications/notifier';
import type { TargetRecord, Targets } from '../../src/notifications/targets';
import { makeEvent, makeSource } from './make-event';

const AWAY = new Error('away');
const REFUSED = new MessageRefused('refused');
const LETTERS = { name: 'letters', bucketId: 'l', afterMs: 2_000 };

/** Delivers two events of one key. The first attempts fail, and each retry takes a second. */
async function outcomesOf(
  failures: Error[],
  deadLetters: TargetRecord['deadLetters'],
): Promise<string> {
  const outcomes: string[] = [];
  let nowMs = 0;
  const targets = {
    find: () => ({ format: 's3', deadLetters }),
    publish: () =>
      failures.length > 0 ? Promise.reject(failures.shift() ?? AWAY) : Promise.resolve(),
  };
  const notifier = new Notifier({
    targets: targets as unknown as Targets,
    writeDeadLetter: () => Promise.resolve(),
    count: (_target, outcome) => outcomes.push(outcome),
    clock: {
      ...systemClock,
      wallMs: () => nowMs,
      monotonicMs: () => nowMs,
      sleep() {
        nowMs += 1_000;
        return Promise.resolve();
      },
    },
    random: seededRandom(1),
    logger: silentLogger,
  });
  const [subscription] = notifier.subscriptionsOf(makeSource('s3:ObjectCreated:*'));
  await subscription!.handle([makeEvent(), makeEvent()], new AbortController().signal);
  return outcomes.join(' ');
}

it.each<[string, Error[], TargetRecord['deadLetters'], string]>([
  ['N-5: an event waits for the one before it', [AWAY], undefined, 'retried delivered delivered'],
  [
    'without dead letters, a refusal loses nothing',
    [REFUSED],
    undefined,
    'retried delivered delivered',
  ],
  ['a refused event is a dead letter at once', [REFUSED], LETTERS, 'dead-lettered delivered'],
  [
    'overdue events do not wait for an unresponsive target',
    [AWAY, AWAY],
    LETTERS,
    'retried retried dead-lettered dead-lettered',
  ],
  [
    'no dead letter causes the next one',
    [REFUSED],
    { ...LETTERS, name: 'photos' },
    'retried delivered delivered',
  ],
])('%s', async (_rule, failures, deadLetters, outcomes) => {
  expect(await outcomesOf(failures, deadLetters)).toBe(outcomes);
});
