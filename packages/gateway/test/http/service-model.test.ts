/**
 * Each operation, header and parameter of the S3 API is served or refused. After
 * `scripts/gen-s3-model.ts` has read a newer model, these tests name what is new.
 * `service-model-xml.test.ts` does the same for elements and values.
 */
import { checkHeaders, parseRequestHead } from '@azimuth/s3-protocol';

import { routeRequest } from '../../src/http/router';
import { OPERATIONS } from '../../src/s3/operations';
import { ALIASES, operations, served } from './service-model';
import type { ModelOperation } from './service-model';

function route({ method, uri, headers, parameters, required }: ModelOperation): string {
  const [path = '', subresource = ''] = uri.replace(/\{.*?\}/g, 'name').split('?');
  const url = `${path}?${[subresource, ...parameters.map((name) => `${name}=1`)].join('&')}`;
  const sent = headers.filter((name) => required.includes(name)).flatMap((name) => [name, '1']);
  return routeRequest(parseRequestHead({ method, url, rawHeaders: ['host', 'h', ...sent] }, []));
}

it.each(operations)('$name has a route, with all its parameters', (operation) => {
  expect(route(operation)).toBe(ALIASES[operation.name] ?? operation.name);
  expect(OPERATIONS.has(route(operation))).toBe(true);
});

it.each(operations.filter(({ method }) => !['GET', 'HEAD'].includes(method)))(
  'G-16: $name is refused with a parameter that we do not know',
  (operation) => {
    const parameters = [...operation.parameters, 'future'];
    expect(() => route({ ...operation, parameters })).toThrow(/the parameter future/);
  },
);

it('G-17: knows each header of the operations that it serves, and refuses only these', () => {
  const [ignored, refused] = [new Set<string>(), new Set<string>()];
  for (const { name, headers } of served) {
    for (const header of headers.map((each) => each.toLowerCase())) {
      try {
        for (const each of checkHeaders(name, new Map([[header, '1']]))) ignored.add(each);
      } catch {
        refused.add(header);
      }
    }
  }
  expect([...ignored]).toEqual([]);
  expect([...refused].sort()).toEqual([
    'x-amz-if-match-initiated-time',
    'x-amz-write-offset-bytes',
  ]);
});

// The router cannot refuse an unknown parameter of a read, so a person must look at each new one.
it('has no parameters in reads but these', () => {
  const reads = served.filter(({ method }) => ['GET', 'HEAD'].includes(method));
  const names = new Set(reads.flatMap(({ parameters }) => parameters));
  expect([...names].filter((name) => !name.startsWith('response-')).sort()).toEqual([
    ...['annotation-prefix', 'annotationName', 'bucket-region', 'continuation-token', 'delimiter'],
    ...['encoding-type', 'fetch-owner', 'id', 'key-marker', 'marker', 'max-annotation-results'],
    ...['max-buckets', 'max-keys', 'max-parts', 'max-uploads', 'part-number-marker', 'partNumber'],
    ...['prefix', 'start-after', 'upload-id-marker', 'uploadId', 'version-id-marker', 'versionId'],
  ]);
});
