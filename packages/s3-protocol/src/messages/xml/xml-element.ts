import { childrenNamed, readXml } from '@azimuth/common';
import type { XmlElement } from '@azimuth/common';

import { S3Error } from '../s3-error';

export { childrenNamed, elementsAt, textAt } from '@azimuth/common';
export type { XmlElement } from '@azimuth/common';

/**
 * Parses a request document. The caller has limited its size.
 *
 * @throws S3Error MalformedXML when {@link readXml} refuses it
 */
export function parseXml(document: Uint8Array): XmlElement {
  const root = readXml(document);
  if (root === null) throw malformedXml();
  return root;
}

export function malformedXml(): S3Error {
  return new S3Error('MalformedXML');
}

/** Builds the 501 error for an unsupported XML element (G-18). `reason` is a full sentence. */
export function unimplementedElement(name: string, reason: string): S3Error {
  const message = `This server does not implement ${name}. ${reason}`;
  return new S3Error('NotImplemented', { Element: name }, { message });
}

/** Checks the name of the root element. */
export function requireRoot(root: XmlElement, name: string): XmlElement {
  if (root.name !== name) throw malformedXml();
  return root;
}

/** Returns the children. Refuses names that are not in `allowed`, and text between the children. */
export function childrenOf(parent: XmlElement, allowed: readonly string[]): readonly XmlElement[] {
  if (parent.text.trim() !== '') throw malformedXml();
  for (const child of parent.children) if (!allowed.includes(child.name)) throw malformedXml();
  return parent.children;
}

/** Returns the named child's text, or null if absent. Throws MalformedXML for duplicates. */
export function childText(parent: XmlElement, name: string): string | null {
  const only = onlyChild(parent, name);
  if (only !== null && only.children.length > 0) throw malformedXml();
  return only?.text ?? null;
}

/** Returns the named child, or null if absent. Throws MalformedXML for duplicates. */
export function onlyChild(parent: XmlElement, name: string): XmlElement | null {
  const found = childrenNamed(parent, name);
  if (found.length > 1) throw malformedXml();
  return found[0] ?? null;
}

/**
 * Reads an element that has nothing but one child, whose text is one of `values`.
 *
 * @throws S3Error MalformedXML
 */
export function requireSetting<const Value extends string>(
  parent: XmlElement,
  name: string,
  values: readonly Value[],
): Value {
  childrenOf(parent, [name]);
  const text = childText(parent, name);
  const value = values.find((each) => each === text);
  if (value === undefined) throw malformedXml();
  return value;
}
