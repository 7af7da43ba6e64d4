import {
  childrenOf,
  childText,
  malformedXml,
  parseXml,
  requireRoot,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';
import type { PublicAccessBlock, XmlFragment } from '@azimuth/s3-protocol';

import { configurationOperations } from '../configuration-operation';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutPublicAccessBlock.html */
export const PUBLIC_ACCESS_BLOCK_OPERATIONS = configurationOperations({
  name: 'PublicAccessBlock',
  configuration: 'public-access-block',
  hasDelete: true,
  absent: 'NoSuchPublicAccessBlockConfiguration',
  render: (block) => xmlDocument(PUBLIC_ACCESS_BLOCK_ELEMENT, publicAccessBlockElements(block)),
  integrity: 'required',
  parse: parsePublicAccessBlock,
});

export const PUBLIC_ACCESS_BLOCK_ELEMENT = 'PublicAccessBlockConfiguration';

const FLAGS: readonly (readonly [element: string, flag: keyof PublicAccessBlock])[] = [
  ['BlockPublicAcls', 'blockPublicAcls'],
  ['IgnorePublicAcls', 'ignorePublicAcls'],
  ['BlockPublicPolicy', 'blockPublicPolicy'],
  ['RestrictPublicBuckets', 'restrictPublicBuckets'],
];

/** Parses the document. An absent flag is off (P-5). @throws S3Error MalformedXML */
export function parsePublicAccessBlock(document: Uint8Array): PublicAccessBlock {
  const root = requireRoot(parseXml(document), PUBLIC_ACCESS_BLOCK_ELEMENT);
  const names = FLAGS.map(([name]) => name);
  childrenOf(root, names);
  const flag = (name: string): boolean => parseFlag(childText(root, name));
  return {
    blockPublicAcls: flag('BlockPublicAcls'),
    ignorePublicAcls: flag('IgnorePublicAcls'),
    blockPublicPolicy: flag('BlockPublicPolicy'),
    restrictPublicBuckets: flag('RestrictPublicBuckets'),
  };
}

function parseFlag(text: string | null): boolean {
  const value = text?.trim().toLowerCase() ?? 'false';
  if (value !== 'true' && value !== 'false') throw malformedXml();
  return value === 'true';
}

/** The flags in the syntax of the AWS CLI: `BlockPublicAcls=true,…`. */
export function publicAccessBlockFlags(block: PublicAccessBlock): string {
  return FLAGS.map(([name, flag]) => `${name}=${block[flag]}`).join(',');
}

export function publicAccessBlockElements(block: PublicAccessBlock): readonly XmlFragment[] {
  return FLAGS.map(([name, flag]) => textElement(name, block[flag]));
}
