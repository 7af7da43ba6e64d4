import { seededRandom } from '@azimuth/common';
import { DAY_MS } from '@azimuth/s3-protocol';

import { planTokenKey } from '../../src/identity/sts/session-issuer';
import { identitiesOf } from './identities';

const random = seededRandom(7);
const NOW = Date.UTC(2026, 0, 2);
const ROOT_KEY = Buffer.alloc(32, 1);

describe('token keys', () => {
  it('are made once, and then used for 30 days', () => {
    const none = planTokenKey(identitiesOf([]), NOW, random, ROOT_KEY);
    const known = identitiesOf(none.changes);

    expect(none.changes).toHaveLength(1);
    expect(planTokenKey(known, NOW + 30 * DAY_MS - 1, random, ROOT_KEY)).toEqual({
      key: none.key,
      changes: [],
    });
  });

  it('are replaced when the root key is rotated', () => {
    const rootKey = Buffer.concat([Buffer.alloc(32, 2), ROOT_KEY]);
    const first = planTokenKey(identitiesOf([]), NOW, random, ROOT_KEY);
    const second = planTokenKey(identitiesOf(first.changes), NOW, random, rootKey);
    const both = identitiesOf([...first.changes, ...second.changes]);

    expect(second.key.keyId).not.toBe(first.key.keyId);
    expect(planTokenKey(both, NOW, random, rootKey)).toEqual({ key: second.key, changes: [] });
  });

  it('are replaced afterwards, and kept until no token of theirs can be valid', () => {
    const first = planTokenKey(identitiesOf([]), NOW, random, ROOT_KEY);
    const second = planTokenKey(identitiesOf(first.changes), NOW + 31 * DAY_MS, random, ROOT_KEY);
    const both = [...first.changes, ...second.changes];
    const third = planTokenKey(identitiesOf(both), NOW + 62 * DAY_MS, random, ROOT_KEY);

    expect(second.key.keyId).not.toBe(first.key.keyId);
    expect(second.changes).toHaveLength(1);
    expect(third.changes.find(({ record }) => record === null)?.name).toBe(first.key.keyId);
  });
});
