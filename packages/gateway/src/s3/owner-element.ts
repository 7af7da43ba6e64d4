import type { AccountDirectory } from '@azimuth/iam';
import { element, textElement } from '@azimuth/s3-protocol';
import type { XmlFragment } from '@azimuth/s3-protocol';

/** Renders an account as `<Owner>` or `<Initiator>`. A deleted account shows only its id. */
export function accountElement(
  name: 'Owner' | 'Initiator',
  canonicalId: string,
  accounts: Pick<AccountDirectory, 'byCanonicalId'>,
): XmlFragment {
  const displayName = accounts.byCanonicalId(canonicalId)?.displayName ?? canonicalId;
  return element(name, [textElement('ID', canonicalId), textElement('DisplayName', displayName)]);
}
