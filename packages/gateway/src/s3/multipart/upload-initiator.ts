import type { AccountDirectory, Principal } from '@azimuth/iam';
import type { UploadRecord } from '@azimuth/records';
import { element, textElement } from '@azimuth/s3-protocol';
import type { XmlFragment } from '@azimuth/s3-protocol';

import { accountElement } from '../owner-element';

const ARN_PREFIX = 'arn:';

/** Names an upload's creator: the canonical id of an account root, or a user's or role's ARN. */
export function initiatorOf({ kind, canonicalId, arn }: Principal): string {
  return kind === 'user' || kind === 'assumed-role' ? arn : canonicalId;
}

/** `<Initiator>`: for a user or role, the ARN and the name at its end (M-9). */
export function initiatorElement(
  { owner, initiator = owner }: UploadRecord,
  accounts: AccountDirectory,
): XmlFragment {
  if (!initiator.startsWith(ARN_PREFIX)) return accountElement('Initiator', initiator, accounts);
  const name = initiator.slice(initiator.lastIndexOf('/') + 1);
  return element('Initiator', [textElement('ID', initiator), textElement('DisplayName', name)]);
}
