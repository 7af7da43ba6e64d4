import { element, isoSeconds, quotingElement, textElement } from '@azimuth/s3-protocol';
import type { XmlFragment } from '@azimuth/s3-protocol';

import type { QueryError } from './query-error';

/** The content of an element. Nulls are left out. */
export type Children = readonly (XmlFragment | null)[];

const DECLARATION = '<?xml version="1.0" encoding="UTF-8"?>\n';

/** Builds the XML response to `action`, with its result, if any, and the request id. */
export function queryDocument(
  action: string,
  namespace: string,
  result: Children | null,
  requestId: string,
): string {
  return document(`${action}Response`, namespace, [
    result === null ? null : element(`${action}Result`, result),
    element('ResponseMetadata', [textElement('RequestId', requestId)]),
  ]);
}

/** `<ErrorResponse>`. Its `Type` tells whether the client or the server is at fault. */
export function queryErrorDocument(
  error: QueryError,
  namespace: string,
  requestId: string,
): string {
  return document('ErrorResponse', namespace, [
    element('Error', [
      textElement('Type', error.status < 500 ? 'Sender' : 'Receiver'),
      textElement('Code', error.code),
      quotingElement('Message', error.message),
    ]),
    textElement('RequestId', requestId),
  ]);
}

function document(name: string, namespace: string, children: Children): string {
  const [opening, content] = [`${name} xmlns="${namespace}"`, element(name, children).xml];
  return `${DECLARATION}<${opening}${content.slice(name.length + 1)}`;
}

/** Renders a list of structures, such as `<Users><member>…</member></Users>`. */
export function memberList(name: string, members: readonly Children[]): XmlFragment {
  return element(
    name,
    members.map((children) => element('member', children)),
  );
}

/** Renders a list of strings, such as `<PolicyNames><member>text</member></PolicyNames>`. */
export function textList(name: string, texts: readonly string[]): XmlFragment {
  return element(
    name,
    texts.map((text) => textElement('member', text)),
  );
}

/** Renders a time in whole seconds, such as `2026-01-02T03:04:05Z`. */
export function dateElement(name: string, milliseconds: number): XmlFragment {
  return textElement(name, isoSeconds(milliseconds));
}
