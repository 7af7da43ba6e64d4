/** The namespace of every S3 document except errors. */
const S3_NAMESPACE = 'http://s3.amazonaws.com/doc/2006-03-01/';
const XSI_NAMESPACE = 'http://www.w3.org/2001/XMLSchema-instance';
const CONTROL_NAMESPACE = 'http://awss3control.amazonaws.com/doc/2018-08-20/';
export const XML_DECLARATION = '<?xml version="1.0" encoding="UTF-8"?>\n';

/** Escaped XML. Only this module and listings create it, so text is escaped exactly once. */
export interface XmlFragment {
  readonly xml: string;
}

/** An element that contains text. The name is a constant of the code, never input. */
export function textElement(name: string, value: string | number | boolean): XmlFragment {
  const text = typeof value === 'string' ? escapeXml(value) : String(value);
  return { xml: `<${name}>${text}</${name}>` };
}

/**
 * Renders a text element that echoes request input, in an error or a listing. Characters illegal in
 * XML 1.0 become U+FFFD, so that the client can always parse the response.
 */
export function quotingElement(name: string, value: string | number | boolean): XmlFragment {
  return textElement(name, String(value).replace(NOT_IN_XML, '\ufffd'));
}

/** Renders a text element, or nothing if `value` is null. */
export function optionalElement(
  name: string,
  value: string | number | boolean | null,
): XmlFragment | null {
  return value === null ? null : textElement(name, value);
}

/** An element that contains other elements. Nulls are left out. */
export function element(name: string, children: readonly (XmlFragment | null)[]): XmlFragment {
  return { xml: `<${name}>${render(children)}</${name}>` };
}

/** Renders an element with `xsi:type`, such as an ACL grantee. `type` is not escaped. */
export function elementOfType(
  name: string,
  type: string,
  children: readonly (XmlFragment | null)[],
): XmlFragment {
  const attributes = `xmlns:xsi="${XSI_NAMESPACE}" xsi:type="${type}"`;
  return { xml: `<${name} ${attributes}>${render(children)}</${name}>` };
}

/** Serializes an S3 XML response whose root element is `name`. */
export function xmlDocument(name: string, children: readonly (XmlFragment | null)[]): string {
  return `${XML_DECLARATION}<${name} xmlns="${S3_NAMESPACE}">${render(children)}</${name}>`;
}

/** Renders a response document in the XML namespace of AWS's S3 Control API. */
export function controlDocument(name: string, children: readonly (XmlFragment | null)[]): string {
  return `${XML_DECLARATION}<${name} xmlns="${CONTROL_NAMESPACE}">${render(children)}</${name}>`;
}

/** A whole S3 response document of one element with text, such as LocationConstraint. */
export function textDocument(name: string, value: string): string {
  return `${XML_DECLARATION}<${name} xmlns="${S3_NAMESPACE}">${escapeXml(value)}</${name}>`;
}

/** Renders an XML document without a namespace, as S3 does for errors. */
export function plainDocument(name: string, children: readonly (XmlFragment | null)[]): string {
  return `${XML_DECLARATION}<${name}>${render(children)}</${name}>`;
}

function render(children: readonly (XmlFragment | null)[]): string {
  let text = '';
  for (const child of children) if (child !== null) text += child.xml;
  return text;
}

const NAMED: ReadonlyMap<string, string> = new Map([
  ['&', '&amp;'],
  ['<', '&lt;'],
  ['>', '&gt;'],
  ['"', '&quot;'],
  ["'", '&apos;'],
]);

const NOT_IN_XML = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/g;
const ESCAPED = /[&<>"'\u0000-\u0008\u000b-\u001f\ufffe\uffff]/;
const ALL_ESCAPED = new RegExp(ESCAPED, 'g');

/**
 * Escapes text. Carriage returns, which parsers would normalise, and control characters become
 * `&#x…;`, as on AWS. Strict XML 1.0 parsers reject the latter, but dropping them could turn one
 * object's key into another's. Clients can avoid the problem with `encoding-type=url` (K-6).
 */
export function escapeXml(text: string): string {
  // Fast path: most text needs no escaping, and `test` takes a third of the time of `replace`.
  if (!ESCAPED.test(text)) return text;
  return text.replace(ALL_ESCAPED, (character) => {
    return NAMED.get(character) ?? `&#x${character.charCodeAt(0).toString(16)};`;
  });
}
