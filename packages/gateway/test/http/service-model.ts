/** The service model of S3, as `scripts/gen-s3-model.ts` has extracted it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { isRefused, OPERATIONS } from '../../src/s3/operations';

/**
 * The children of an element by name, with `*` after one that may repeat. Text is the name of its
 * enumeration, or empty.
 */
type Content = string | { readonly [name: string]: Content };

export interface ModelOperation {
  readonly name: string;
  readonly method: string;
  readonly uri: string;
  readonly headers: readonly string[];
  readonly parameters: readonly string[];
  /** The names of the required headers and query parameters. */
  readonly required: readonly string[];
  /** The headers and parameters that have an enumeration. */
  readonly choices: readonly (readonly [name: string, enumeration: string])[];
  /** The name of the root element of the request. */
  readonly root?: string;
  readonly request: Content;
  readonly response: Content;
}

const model = JSON.parse(readFileSync(join(__dirname, 'gen/s3-model.json'), 'utf8')) as {
  operations: readonly ModelOperation[];
  enums: readonly (readonly [string, readonly string[]])[];
};

export const { operations } = model;
export const enums = new Map(model.enums);
export const served = operations.filter(({ name }) => {
  const operation = OPERATIONS.get(name);
  return operation !== undefined && !isRefused(operation);
});

/** Operations that send the same request as another one, mapped to that operation. */
export const ALIASES: Readonly<Record<string, string>> = {
  GetBucketLifecycle: 'GetBucketLifecycleConfiguration',
  PutBucketLifecycle: 'PutBucketLifecycleConfiguration',
  GetBucketNotification: 'GetBucketNotificationConfiguration',
  PutBucketNotification: 'PutBucketNotificationConfiguration',
  ListDirectoryBuckets: 'ListBuckets',
};

export interface ModelElement {
  /** The names below the root, such as `Rule/Filter`. */
  readonly path: string;
  readonly repeats: boolean;
  /** The element's enum values. Empty if it is not an enum. */
  readonly values: readonly string[];
}

/** All elements of the request or the response of an operation and its aliases. */
export function elementsOf(operation: string, side: 'request' | 'response'): ModelElement[] {
  return operations
    .filter(({ name }) => (ALIASES[name] ?? name) === operation)
    .flatMap((each) => elementsIn(each[side], ''));
}

function elementsIn(parent: Content, prefix: string): ModelElement[] {
  if (typeof parent === 'string') return [];
  return Object.entries(parent).flatMap(([name, content]) => {
    const path = prefix + name.replace('*', '');
    const values = typeof content === 'string' ? (enums.get(content) ?? []) : [];
    return [{ path, repeats: name.endsWith('*'), values }, ...elementsIn(content, `${path}/`)];
  });
}
