import {
  childText,
  element,
  invalidArgument,
  invalidRequest,
  malformedXml,
  onlyChild,
  optionalElement,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';
import type {
  RoutingRule,
  WebsiteConfiguration,
  XmlElement,
  XmlFragment,
} from '@azimuth/s3-protocol';

import { configurationOperations } from './configuration-operation';
import { elements, LONG_TEXT, parseDocument, repeated } from './element-shape';

const DOCUMENT_BYTES_MAX = 128 * 1024;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketWebsite.html */
export const WEBSITE_OPERATIONS = configurationOperations({
  name: 'BucketWebsite',
  configuration: 'website',
  hasDelete: true,
  absent: 'NoSuchWebsiteConfiguration',
  render: renderWebsiteConfiguration,
  documentBytesMax: DOCUMENT_BYTES_MAX,
  parse: parseWebsiteConfiguration,
});

const ROUTING_RULES_MAX = 50;

const HOST = { HostName: LONG_TEXT, Protocol: LONG_TEXT };
const RULE = elements({
  Condition: elements({ KeyPrefixEquals: LONG_TEXT, HttpErrorCodeReturnedEquals: LONG_TEXT }),
  Redirect: elements({
    ...HOST,
    HttpRedirectCode: LONG_TEXT,
    ReplaceKeyPrefixWith: LONG_TEXT,
    ReplaceKeyWith: LONG_TEXT,
  }),
});
const SHAPE = elements({
  ErrorDocument: elements({ Key: LONG_TEXT }),
  IndexDocument: elements({ Suffix: LONG_TEXT }),
  RedirectAllRequestsTo: elements(HOST),
  RoutingRules: elements({ RoutingRule: repeated(RULE) }),
});

/**
 * Parses the document of PutBucketWebsite.
 *
 * @throws S3Error MalformedXML, InvalidArgument, InvalidRequest.
 */
export function parseWebsiteConfiguration(document: Uint8Array): WebsiteConfiguration {
  const root = parseDocument(document, 'WebsiteConfiguration', SHAPE);
  const redirectAll = onlyChild(root, 'RedirectAllRequestsTo');
  if (redirectAll !== null) {
    if (root.children.length > 1) {
      throw invalidRequest(
        'RedirectAllRequestsTo cannot be provided in conjunction with other Routing Rules.',
      );
    }
    const noPages = { indexSuffix: null, errorKey: null, routingRules: [] };
    return { redirectAll: parseRedirectAll(redirectAll), ...noPages };
  }
  const index = onlyChild(root, 'IndexDocument');
  const error = onlyChild(root, 'ErrorDocument');
  const rules = onlyChild(root, 'RoutingRules');
  return {
    redirectAll: null,
    indexSuffix: parseSuffix(index),
    errorKey: error === null ? null : parseErrorKey(error),
    routingRules: rules === null ? [] : parseRules(rules),
  };
}

function parseRedirectAll(found: XmlElement): NonNullable<WebsiteConfiguration['redirectAll']> {
  const hostName = parseHostName(childText(found, 'HostName'));
  if (hostName === null) throw malformedXml();
  return { hostName, protocol: parseProtocol(childText(found, 'Protocol')) };
}

function parseSuffix(index: XmlElement | null): string {
  if (index === null) {
    throw invalidArgument(
      'A value for IndexDocument Suffix must be provided if RedirectAllRequestsTo is empty',
      'IndexDocument',
      'null',
    );
  }
  const suffix = childText(index, 'Suffix') ?? '';
  if (suffix === '' || suffix.includes('/')) {
    const message = 'The IndexDocument Suffix is not well formed';
    throw invalidArgument(message, 'IndexDocument', suffix);
  }
  return suffix;
}

function parseErrorKey(error: XmlElement): string {
  const key = childText(error, 'Key') ?? '';
  if (key === '') {
    throw invalidArgument('The ErrorDocument Key is not well formed', 'ErrorDocument', key);
  }
  return key;
}

/** Validates a redirect host name. It goes into a header, so it must be visible ASCII. */
function parseHostName(text: string | null): string | null {
  if (text === null) return null;
  if (!/^[\x21-\x7e]{1,255}$/.test(text)) {
    throw invalidRequest('The HostName of the redirect is not well formed');
  }
  return text;
}

function parseProtocol(text: string | null): string | null {
  if (text !== null && text !== 'http' && text !== 'https') {
    throw invalidRequest(
      'Invalid protocol, protocol can be http or https. If not defined the protocol will be ' +
        'selected automatically.',
    );
  }
  return text;
}

function parseRules({ children: rules }: XmlElement): readonly RoutingRule[] {
  if (rules.length === 0) throw malformedXml();
  if (rules.length > ROUTING_RULES_MAX) {
    throw invalidRequest(
      `${rules.length} routing rules provided, the number of routing rules in a website ` +
        `configuration is limited to ${ROUTING_RULES_MAX}.`,
    );
  }
  return rules.map(parseRule);
}

function parseRule(rule: XmlElement): RoutingRule {
  const condition = onlyChild(rule, 'Condition');
  const redirect = onlyChild(rule, 'Redirect');
  if (redirect === null) throw malformedXml();
  return {
    condition: condition === null ? null : parseCondition(condition),
    redirect: parseRedirect(redirect),
  };
}

function parseCondition(found: XmlElement): NonNullable<RoutingRule['condition']> {
  if (found.children.length === 0) {
    throw invalidRequest(
      'Condition cannot be empty. To redirect all requests without a condition, the condition ' +
        "element shouldn't be present.",
    );
  }
  const code = childText(found, 'HttpErrorCodeReturnedEquals');
  if (code !== null && !/^[45]\d\d$/.test(code)) {
    throw invalidRequest(
      `The provided HTTP error code (${code}) is not valid. Valid codes are 4XX or 5XX.`,
    );
  }
  return {
    keyPrefix: childText(found, 'KeyPrefixEquals'),
    errorCode: code === null ? null : Number(code),
  };
}

function parseRedirect(found: XmlElement): RoutingRule['redirect'] {
  if (found.children.length === 0) throw malformedXml();
  const replaceKeyPrefixWith = childText(found, 'ReplaceKeyPrefixWith');
  const replaceKeyWith = childText(found, 'ReplaceKeyWith');
  if (replaceKeyPrefixWith !== null && replaceKeyWith !== null) {
    throw invalidRequest('You can only define ReplaceKeyPrefix or ReplaceKey but not both.');
  }
  const code = childText(found, 'HttpRedirectCode');
  if (code !== null && !/^3(?!00)\d\d$/.test(code)) {
    throw invalidRequest(
      `The provided HTTP redirect code (${code}) is not valid. Valid codes are 3XX except 300.`,
    );
  }
  return {
    hostName: parseHostName(childText(found, 'HostName')),
    protocol: parseProtocol(childText(found, 'Protocol')),
    statusCode: code === null ? null : Number(code),
    replaceKeyPrefixWith,
    replaceKeyWith,
  };
}

function renderWebsiteConfiguration(website: WebsiteConfiguration): string {
  const { redirectAll, indexSuffix, errorKey, routingRules } = website;
  return xmlDocument('WebsiteConfiguration', [
    redirectAll === null
      ? null
      : element('RedirectAllRequestsTo', [
          textElement('HostName', redirectAll.hostName),
          optionalElement('Protocol', redirectAll.protocol),
        ]),
    indexSuffix === null ? null : element('IndexDocument', [textElement('Suffix', indexSuffix)]),
    errorKey === null ? null : element('ErrorDocument', [textElement('Key', errorKey)]),
    routingRules.length === 0 ? null : element('RoutingRules', routingRules.map(renderRule)),
  ]);
}

function renderRule({ condition, redirect }: RoutingRule): XmlFragment {
  return element('RoutingRule', [
    condition === null
      ? null
      : element('Condition', [
          optionalElement('KeyPrefixEquals', condition.keyPrefix),
          optionalElement('HttpErrorCodeReturnedEquals', condition.errorCode),
        ]),
    element('Redirect', [
      optionalElement('Protocol', redirect.protocol),
      optionalElement('HostName', redirect.hostName),
      optionalElement('ReplaceKeyPrefixWith', redirect.replaceKeyPrefixWith),
      optionalElement('ReplaceKeyWith', redirect.replaceKeyWith),
      optionalElement('HttpRedirectCode', redirect.statusCode),
    ]),
  ]);
}
