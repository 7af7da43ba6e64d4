import { invalidArgument, invalidRequest } from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';

import type { S3Request } from '../request';

/** System headers, besides Content-Type, that are stored with an object and returned verbatim. */
export const STORED_HEADERS = [
  'cache-control',
  'content-disposition',
  'content-encoding',
  'content-language',
  'expires',
] as const;

export function nonEmpty(value: string | undefined): string | null {
  return value === undefined || value === '' ? null : value;
}

export function quoteEtag(etag: string): string {
  return `"${etag}"`;
}

const OVERRIDE_PREFIX = 'response-';
export const CONTENT_HEADERS: ReadonlySet<string> = new Set([...STORED_HEADERS, 'content-type']);

/**
 * Parses the `response-*` query parameters into response headers.
 *
 * @throws S3Error InvalidRequest for an anonymous request (G-10); InvalidArgument for an unknown
 *   header or an invalid value, such as a line break that would allow header injection.
 */
export function parseResponseOverrides({
  query,
  principal,
}: Pick<S3Request, 'query' | 'principal'>): Record<string, string> {
  const headers: Record<string, string> = {};
  if (query.size === 0) return headers;
  for (const [parameter, value] of query) {
    if (!parameter.startsWith(OVERRIDE_PREFIX)) continue;
    const header = parameter.slice(OVERRIDE_PREFIX.length);
    if (!CONTENT_HEADERS.has(header)) {
      throw invalidArgument(
        `${parameter} is not in the set of overridable response headers. Please refer to the S3 ` +
          'API documentation for a complete list of overridable response headers.',
        parameter,
        value,
      );
    }
    if (principal.kind === 'anonymous') {
      throw invalidRequest(
        'Request specific response headers cannot be used for anonymous GET requests.',
      );
    }
    if (/[^\t\u0020-\u007e\u0080-\u00ff]/.test(value)) {
      throw invalidArgument(
        'Header value cannot be represented using ISO-8859-1.',
        parameter,
        value,
      );
    }
    headers[header] = value;
  }
  return headers;
}

/** Reads the metadata directive or the tagging directive of CopyObject; COPY when absent. */
export function parseCopyDirective(
  headers: Headers,
  about: 'metadata' | 'tagging',
): 'COPY' | 'REPLACE' {
  const name = `x-amz-${about}-directive`;
  const directive = headers.get(name) ?? 'COPY';
  if (directive === 'COPY' || directive === 'REPLACE') return directive;
  throw invalidArgument(`Unknown ${about} directive.`, name, directive);
}

/** Validates CopyObject's annotation directive. It has no effect: no object has annotations. */
export function checkAnnotationDirective(headers: Headers): void {
  const name = 'x-amz-object-annotation-directive';
  const directive = nonEmpty(headers.get(name)) ?? 'COPY';
  if (directive === 'COPY' || directive === 'EXCLUDE') return;
  throw invalidArgument('Unknown annotation directive.', name, directive);
}
