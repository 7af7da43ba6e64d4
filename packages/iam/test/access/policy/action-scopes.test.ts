import fc from 'fast-check';

import { scopesOf } from '../../../src/access/policy/action-scopes';
import { parseBucketPolicy } from '../../../src/access/policy/bucket-policy';
import { S3_ACTIONS } from '../../../src/access/policy/s3-actions';
import { SearchedText } from '../../../src/access/policy/searched-text';

const NAMES = [...S3_ACTIONS].map(([name, scope]) => [name.toLowerCase(), scope] as const);

it('P-4: a pattern has the scopes of exactly the actions that it matches', () => {
  const edit = fc.tuple(fc.nat(40), fc.nat(12), fc.constantFrom('*', '**', '?', '*?', 't', ''));
  fc.assert(
    fc.property(fc.constantFrom(...NAMES), fc.array(edit, { maxLength: 4 }), ([name], edits) => {
      const pattern = edits.reduce(
        (text, [at, count, put]) => text.slice(0, at) + put + text.slice(at + count),
        name,
      );
      const model = new RegExp(`^${pattern.replaceAll('?', '.').replaceAll(/\*+/g, '.*')}$`);
      const wanted = NAMES.filter(([each]) => model.test(each)).map(([, scope]) => scope);
      expect(new Set(scopesOf(pattern))).toEqual(new Set(wanted));
    }),
    { numRuns: 2_000 },
  );
});

it.each(['Action', 'NotAction'])('the check of %s searches no name for each pattern', (field) => {
  const searches = jest.spyOn(SearchedText.prototype, 'matches');
  const Statement = {
    Effect: 'Allow',
    Principal: '*',
    [field]: Array.from({ length: 20 }, (_, at) => `s3:*${'?'.repeat(at)}t*`),
    Resource: 'arn:aws:s3:::*',
  };
  parseBucketPolicy(JSON.stringify({ Statement }), 'bucket', () => true);
  expect(searches.mock.calls.length).toBe(0);
});
