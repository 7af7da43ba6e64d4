import { decodePercent } from './percent-encoding';
import { invalidArgument } from './s3-error';

/** Decoded query parameters. One without `=` has the value ''. Of duplicates, the first wins. */
export type Query = ReadonlyMap<string, string>;

/** A query parameter that is still percent-encoded. */
export interface RawParameter {
  readonly name: string;
  readonly value: string;
}

/**
 * Splits a query into percent-encoded parameters. A `+` is a space, as on AWS (G-20). It becomes
 * `%20` here, so that the signature and the operation cannot read it differently.
 */
export function splitQuery(text: string): RawParameter[] {
  const parameters: RawParameter[] = [];
  for (const part of text.replaceAll('+', '%20').split('&')) {
    if (part === '') continue;
    const equals = part.indexOf('=');
    parameters.push(
      equals < 0
        ? { name: part, value: '' }
        : { name: part.slice(0, equals), value: part.slice(equals + 1) },
    );
  }
  return parameters;
}

const NO_QUERY: Query = new Map();

/** Decodes a query. @throws S3Error InvalidURI; InvalidArgument for, e.g., a repeated `x-amz-*` */
export function decodeQuery(parameters: readonly RawParameter[]): Query {
  if (parameters.length === 0) return NO_QUERY;
  const query = new Map<string, string>();
  const single = new Set<string>();
  for (const parameter of parameters) {
    const name = decodePercent(parameter.name);
    if (!query.has(name)) query.set(name, decodePercent(parameter.value));
    if (!/^(?:x-amz-|if-|content-md5$)/i.test(name)) continue;
    const folded = name.toLowerCase();
    // Reject duplicates such as a second `X-Amz-Signature`: another parser might use the other one.
    if (single.has(folded)) {
      throw invalidArgument('This parameter may be given only once', name, '');
    }
    single.add(folded);
  }
  return query;
}
