import { lookUp } from '@azimuth/common';
import {
  childrenOf,
  element,
  malformedXml,
  parseXml,
  requireRoot,
  textElement,
  unimplementedElement,
} from '@azimuth/s3-protocol';
import type { XmlElement, XmlFragment } from '@azimuth/s3-protocol';

/** An XML element's schema: its allowed content, and how often it may occur in its parent. */
export type ElementShape = (
  | { readonly kind: 'text'; readonly pattern: RegExp }
  /** Child elements by name. In a `choice`, at most one may be present. */
  | { readonly kind: 'elements' | 'choice'; readonly members: Members }
  | { readonly kind: 'unimplemented'; readonly reason: string }
) & {
  readonly isRequired?: boolean;
  /** Maximum number of occurrences; default 1. */
  readonly countMax?: number;
};

type Members = Readonly<Record<string, ElementShape>>;

/** Parses a request document. @throws S3Error as `parseXml`, `requireRoot` and `requireShape` */
export function parseDocument(document: Uint8Array, name: string, shape: ElementShape): XmlElement {
  const root = requireRoot(parseXml(document), name);
  requireShape(root, shape);
  return root;
}

/**
 * Validates an XML element and its descendants against the schema `shape` (G-18).
 * @throws S3Error MalformedXML on a mismatch; NotImplemented for an unsupported element
 */
export function requireShape(found: XmlElement, shape: ElementShape): void {
  if (shape.kind === 'unimplemented') throw unimplementedElement(found.name, shape.reason);
  if (shape.kind === 'text') {
    if (found.children.length > 0 || !shape.pattern.test(found.text)) throw malformedXml();
    return;
  }
  const { kind, members } = shape;
  const children = childrenOf(found, Object.keys(members));
  // Validate children before counting them, so NotImplemented takes precedence over MalformedXML.
  for (const child of children) {
    const member = lookUp(members, child.name);
    if (member !== undefined) requireShape(child, member);
  }
  if (kind === 'choice' && children.length > 1) throw malformedXml();
  for (const [name, { isRequired = false, countMax = 1 }] of Object.entries(members)) {
    const count = children.filter((child) => child.name === name).length;
    if (count > countMax || (isRequired && count === 0)) throw malformedXml();
  }
}

/** Renders a parsed element as XML. Its tag names must have been validated by `requireShape`. */
export function renderElement({ name, children, text }: XmlElement): XmlFragment {
  return children.length === 0
    ? textElement(name, text)
    : element(name, children.map(renderElement));
}

export function text(pattern: RegExp): ElementShape {
  return { kind: 'text', pattern };
}

export function required(shape: ElementShape, countMax = 1): ElementShape {
  return { ...shape, countMax, isRequired: true };
}

/** An optional element that may occur several times. */
export function repeated(shape: ElementShape, countMax = Infinity): ElementShape {
  return { ...shape, countMax };
}

export function elements(members: Members): ElementShape {
  return { kind: 'elements', members };
}

export function choice(members: Members): ElementShape {
  return { kind: 'choice', members };
}

/** An element of the API that we refuse with 501. `reason` is a sentence for the client. */
export function unimplemented(reason: string): ElementShape {
  return { kind: 'unimplemented', reason };
}

/** Schema of an optional integer element. Callers must check the range themselves. */
export const INTEGER = text(/^\s*-?\d{1,15}\s*$/);
export const ANY_TEXT = text(/^[^]{0,1024}$/);
/** Schema of a text element of any length. Callers enforce their own limits. */
export const LONG_TEXT = text(/^/);
export const TAG = elements({
  Key: required(text(/^[^]{1,128}$/)),
  Value: required(text(/^[^]{0,256}$/)),
});
const TAGS_MAX = 10;
export const CONFIGURATION_ID = required(text(/^[\w.-]{1,64}$/));

/** Schema of an XML `Filter`: `Prefix`, `Tag`, an element from `more`, or an `And` of them. */
export function filter(more: Members): ElementShape {
  const And = elements({ Prefix: ANY_TEXT, Tag: repeated(TAG, TAGS_MAX), ...more });
  return choice({ Prefix: ANY_TEXT, Tag: TAG, And, ...more });
}
