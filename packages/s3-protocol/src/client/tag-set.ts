import { elementsAt, readXml, textAt } from '@azimuth/common';

/** Parses a GetObjectTagging response without our tag limits. Null for any other document. */
export function parseTaggingResponse(body: Buffer): Record<string, string> | null {
  const root = readXml(body);
  if (root?.name.includes('Tagging') !== true) return null;
  const tags = elementsAt(root, 'TagSet', 'Tag');
  return Object.fromEntries(
    tags.map((tag) => [textAt(tag, 'Key') ?? '', textAt(tag, 'Value') ?? '']),
  );
}
