import { elementsAt, readXml, textAt } from '@azimuth/common';

/** Parses a response of GetObjectTagging as it is, without our limits. Null for another document. */
export function parseTaggingResponse(body: Buffer): Record<string, string> | null {
  const root = readXml(body);
  if (root?.name.includes('Tagging') !== true) return null;
  const tags = elementsAt(root, 'TagSet', 'Tag');
  return Object.fromEntries(
    tags.map((tag) => [textAt(tag, 'Key') ?? '', textAt(tag, 'Value') ?? '']),
  );
}
