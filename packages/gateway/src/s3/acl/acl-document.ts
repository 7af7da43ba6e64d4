import type { AccountDirectory } from '@azimuth/iam';
import {
  ACL_PERMISSIONS,
  element,
  elementOfType,
  elementsAt,
  S3Error,
  textAt,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';
import type { AccessControlList, Grantee, XmlElement, XmlFragment } from '@azimuth/s3-protocol';

import {
  ANY_TEXT,
  elements,
  parseDocument,
  repeated,
  required,
} from '../configuration/element-shape';
import { GRANTS_MAX } from './acl-headers';
import { resolveGrantee } from './grantee';
import type { GranteeNaming } from './grantee';

const NAMINGS: readonly (readonly [element: string, naming: GranteeNaming])[] = [
  ['ID', 'id'],
  ['URI', 'uri'],
  ['EmailAddress', 'emailAddress'],
];
const GRANT = elements({
  Grantee: required(
    elements({ ID: ANY_TEXT, URI: ANY_TEXT, EmailAddress: ANY_TEXT, DisplayName: ANY_TEXT }),
  ),
  Permission: ANY_TEXT,
});
const SHAPE = elements({
  Owner: elements({ ID: ANY_TEXT, DisplayName: ANY_TEXT }),
  AccessControlList: required(elements({ Grant: repeated(GRANT, GRANTS_MAX) })),
});

/**
 * Parses the `AccessControlPolicy` of PutBucketAcl and PutObjectAcl. The element of a grantee
 * (`ID`, `URI`, `EmailAddress`) tells its type, so `xsi:type` is not needed.
 *
 * @param owner canonical id of the owner, which no request can change.
 * @throws S3Error MalformedACLError, AccessDenied for another owner, InvalidArgument,
 *   UnresolvableGrantByEmailAddress.
 */
export function parseAclDocument(
  document: Uint8Array,
  owner: string,
  accounts: AccountDirectory,
): AccessControlList {
  const root = readPolicy(document);
  const grants = elementsAt(root, 'AccessControlList', 'Grant').map(readGrant);
  if ((textAt(root, 'Owner', 'ID') ?? owner) !== owner) throw new S3Error('AccessDenied');
  return {
    grants: grants.map(({ naming, value, permission }) => ({
      // Skip the lookup for the owner, whose account may have been deleted.
      grantee:
        naming === 'id' && value === owner
          ? { type: 'canonical-user', canonicalId: owner }
          : resolveGrantee(naming, value, accounts),
      permission,
    })),
  };
}

/** Parses an ACL document, reporting MalformedACLError instead of MalformedXML, as AWS does. */
function readPolicy(document: Uint8Array): XmlElement {
  try {
    return parseDocument(document, 'AccessControlPolicy', SHAPE);
  } catch (error) {
    if (!(error instanceof S3Error) || error.code !== 'MalformedXML') throw error;
    throw new S3Error('MalformedACLError', {}, { cause: error });
  }
}

function readGrant(grant: XmlElement) {
  const permission = ACL_PERMISSIONS.find((each) => each === textAt(grant, 'Permission'));
  if (permission === undefined) throw new S3Error('MalformedACLError');
  const named = NAMINGS.flatMap(([name, naming]) => {
    const value = textAt(grant, 'Grantee', name);
    return value === undefined ? [] : [{ naming, value }];
  });
  const [only] = named;
  if (only === undefined || named.length > 1) throw new S3Error('MalformedACLError');
  return { ...only, permission };
}

/** Renders the response of GetBucketAcl and GetObjectAcl. */
export function renderAcl(
  { grants }: AccessControlList,
  owner: string,
  accounts: AccountDirectory,
): string {
  return xmlDocument('AccessControlPolicy', [
    element('Owner', canonicalUser(owner, accounts)),
    element(
      'AccessControlList',
      grants.map(({ grantee, permission }) =>
        element('Grant', [renderGrantee(grantee, accounts), textElement('Permission', permission)]),
      ),
    ),
  ]);
}

function renderGrantee(grantee: Grantee, accounts: AccountDirectory): XmlFragment {
  return grantee.type === 'group'
    ? elementOfType('Grantee', 'Group', [textElement('URI', grantee.uri)])
    : elementOfType('Grantee', 'CanonicalUser', canonicalUser(grantee.canonicalId, accounts));
}

function canonicalUser(
  canonicalId: string,
  accounts: AccountDirectory,
): readonly (XmlFragment | null)[] {
  const account = accounts.byCanonicalId(canonicalId);
  return [
    textElement('ID', canonicalId),
    account === null ? null : textElement('DisplayName', account.displayName),
  ];
}
