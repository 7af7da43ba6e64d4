import { parseRequestHead } from '@azimuth/s3-protocol';

import { canonicalQuery } from '../../src/access/signatures/canonical-request';

// deltalake 1.7 and obstore 0.12 send a space as `+`, and sign it as `%20`.
it.each([
  ['New+York/', 'New York/', 'New%20York%2F'],
  ['New%20York/', 'New York/', 'New%20York%2F'],
  ['a%2Bb+c', 'a+b c', 'a%2Bb%20c'],
  ['100%25+a=b', '100% a=b', '100%25%20a%3Db'],
])('G-20: the query value %s means %j, and is signed as %s', (sent, meant, signed) => {
  const raw = { method: 'GET', url: `/bucket/a+b?prefix=${sent}`, rawHeaders: ['host', 'h'] };
  const { key, query, rawQuery } = parseRequestHead(raw, []);
  expect([key, query.get('prefix')]).toEqual(['a+b', meant]);
  expect(canonicalQuery(rawQuery)).toBe(`prefix=${signed}`);
});
