import { KeyHistory } from '../../src/model/key-history';
import { UNLOCKED } from '../../src/model/key-specification';
import type { KeyInput, KeyOutput, Put, Retention } from '../../src/model/key-specification';

/** Step N runs from time N to N + 0.5. Version N has the id `vN` and the ETag `eN`. */
type Step = readonly [KeyInput, KeyOutput | null];

const OK = { result: 'ok' } as const;
const seen = (...numbers: number[]): KeyOutput => ({
  ...OK,
  versions: numbers.map((n) => ({ id: `v${n}`, etag: `e${n}`, content: `${n}-9` })),
});
const put = (n: number, more: Partial<Put> = {}): Step => [
  { kind: 'put', content: `${n}-9`, etag: null, lock: UNLOCKED, ...more },
  seen(n),
];
const locked = (mode: Retention['mode'], untilWallMs: number, hasLegalHold = false): Step =>
  put(1, { lock: { retention: { mode, untilWallMs }, hasLegalHold } });
const retain = (mode: Retention['mode'], untilWallMs: number): Step => [
  { kind: 'retain', id: 'v1', retention: { mode, untilWallMs }, bypass: true },
  OK,
];
const read = (...numbers: number[]): Step => [{ kind: 'read' }, seen(...numbers)];
const list = (...numbers: number[]): Step => [{ kind: 'list' }, seen(...numbers)];
const remove = (bypass = false): Step => [{ kind: 'delete-version', id: 'v1', bypass }, OK];
const expire = (dueWallMs: number): Step => [{ kind: 'expire', dueWallMs }, null];
const unknown = ([input]: Step): Step => [input, null];
const refused = ([input]: Step): Step => [input, { result: 'refused' }];
const mark = (kind: 'snapshot' | 'restore' | 'rewind'): Step => [{ kind, label: 1 }, OK];
const HIDE: Step = [{ kind: 'delete' }, OK];

function historyOf(steps: readonly Step[]): KeyHistory {
  const history = new KeyHistory(true);
  for (const [fromMs, [input, output]] of steps.entries()) {
    const toMs = fromMs + 0.5;
    if (output === null) history.begin(input, fromMs);
    else if (input.kind === 'read' || input.kind === 'list')
      history.observe(input, output, { fromMs, toMs });
    else history.settle(history.begin(input, fromMs), output, toMs);
  }
  return history;
}

const verdictOf = (steps: readonly Step[]): string =>
  historyOf(steps).check((atMs) => Math.min(atMs, steps.length));

test.each<[string, before: Step[], right: Step, wrong: Step]>([
  ['a stale read', [put(1), put(2)], read(2), read(1)],
  ['a lost version', [put(1), put(2)], list(2, 1), list(2)],
  ['reordered versions', [put(1), put(2)], list(2, 1), list(1, 2)],
  ['a resurrected version', [put(1), remove()], list(), list(1)],
  ['a read past a delete marker', [put(1), HIDE], read(), read(1)],
  ['an indeterminate write that is undone', [put(1), unknown(put(2)), read(2)], read(2), read(1)],
  ['one that is applied twice', [unknown(put(1)), read(), read(1), remove()], read(), read(1)],
  ['a second creation', [put(1)], refused(put(2, { ifEtag: null })), put(2, { ifEtag: null })],
  ['a lost update', [put(1), put(2)], put(3, { ifEtag: 'e2' }), put(3, { ifEtag: 'e1' })],
  ['a wrong 412', [put(1)], put(2, { ifEtag: 'e1' }), refused(put(2, { ifEtag: 'e1' }))],
  ['a bypass of COMPLIANCE', [locked('COMPLIANCE', 9)], refused(remove(true)), remove(true)],
  ['an early end of GOVERNANCE', [locked('GOVERNANCE', 9)], remove(true), remove()],
  ['an ignored legal hold', [locked('GOVERNANCE', 1, true)], refused(remove(true)), remove(true)],
  [
    'a shortened lock',
    [locked('COMPLIANCE', 9)],
    retain('COMPLIANCE', 10),
    retain('COMPLIANCE', 8),
  ],
  ['a weakened lock', [locked('COMPLIANCE', 9)], retain('COMPLIANCE', 9), retain('GOVERNANCE', 9)],
  ['a lock broken in silence', [locked('COMPLIANCE', 9), unknown(remove())], read(1), read()],
  ['a return after the lock has ended', [locked('COMPLIANCE', 1), remove()], read(), read(1)],
  ['an early expiry', [put(1), expire(9)], read(1), read()],
  ['an expiry under a lock', [locked('COMPLIANCE', 9), ...[0, 0, 0].map(expire)], read(), list()],
  ['an incomplete restore', [put(1), mark('snapshot'), put(2), mark('restore')], list(1), list()],
  ['a rewind without effect', [mark('snapshot'), put(1), mark('rewind')], read(), read(1)],
])('the history of a key rejects %s', (_name, before, right, wrong) => {
  expect(verdictOf([...before, right])).toBe('linearizable');
  expect(verdictOf([...before, wrong])).toBe('not-linearizable');
});

test('repeated reads take no memory, and hide no wrong one', () => {
  const reads = Array.from({ length: 100 }, () => read(1));
  const steps = [put(1), ...reads, read(), ...reads];
  expect(historyOf(steps).describe().split('\n')).toHaveLength(4);
  expect(verdictOf(steps)).toBe('not-linearizable');
});
