import {
  childText,
  element,
  elementsAt,
  invalidRequest,
  optionalElement,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';
import type { CorsRule, XmlElement } from '@azimuth/s3-protocol';

import { CORS_METHODS } from '../../headers/cross-origin';
import { configurationOperations } from '../configuration-operation';
import { elements, LONG_TEXT, parseDocument, repeated, required, text } from '../element-shape';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketCors.html */
export const CORS_OPERATIONS = configurationOperations({
  name: 'BucketCors',
  configuration: 'cors',
  hasDelete: true,
  absent: 'NoSuchCORSConfiguration',
  render: renderCorsConfiguration,
  integrity: 'required',
  parse: parseCorsConfiguration,
});

const CORS_RULES_MAX = 100;
const RULE = elements({
  ID: text(/^[^]{0,255}$/),
  AllowedOrigin: required(LONG_TEXT, Infinity),
  AllowedMethod: required(LONG_TEXT, Infinity),
  AllowedHeader: repeated(LONG_TEXT),
  ExposeHeader: repeated(LONG_TEXT),
  MaxAgeSeconds: text(/^\s*\d{1,9}\s*$/),
});
const SHAPE = elements({ CORSRule: required(RULE, Infinity) });

/** Parses the document of PutBucketCors. @throws S3Error MalformedXML, InvalidRequest. */
export function parseCorsConfiguration(document: Uint8Array): readonly CorsRule[] {
  const rules = parseDocument(document, 'CORSConfiguration', SHAPE).children;
  if (rules.length > CORS_RULES_MAX) {
    throw invalidRequest(
      `The number of CORS rules should not exceed allowed limit of ${CORS_RULES_MAX} rules.`,
    );
  }
  return rules.map(parseRule);
}

function parseRule(rule: XmlElement): CorsRule {
  const textsOf = (name: string): string[] => elementsAt(rule, name).map(({ text }) => text.trim());
  const [maxAge] = textsOf('MaxAgeSeconds');
  const parsed = {
    id: childText(rule, 'ID'),
    allowedOrigins: textsOf('AllowedOrigin'),
    allowedMethods: textsOf('AllowedMethod'),
    allowedHeaders: textsOf('AllowedHeader'),
    exposeHeaders: textsOf('ExposeHeader'),
    maxAgeSeconds: maxAge === undefined ? null : Number(maxAge),
  };
  requireMethods(parsed.allowedMethods);
  requireOneWildcard('AllowedOrigin', parsed.allowedOrigins);
  requireOneWildcard('AllowedHeader', parsed.allowedHeaders);
  requireHeaderNames(parsed.exposeHeaders);
  return parsed;
}

function requireMethods(methods: readonly string[]): void {
  const unsupported = methods.find((method) => !CORS_METHODS.has(method));
  if (unsupported === undefined) return;
  throw invalidRequest(
    `Found unsupported HTTP method in CORS config. Unsupported method is ${unsupported}`,
  );
}

function requireOneWildcard(name: string, values: readonly string[]): void {
  for (const value of values) {
    if (value.split('*').length > 2) {
      throw invalidRequest(`${name} "${value}" can not have more than one wildcard.`);
    }
  }
}

/** Validates `ExposeHeader` names. They are echoed in a header, so each must be an HTTP token. */
function requireHeaderNames(names: readonly string[]): void {
  for (const name of names) {
    if (name.includes('*')) {
      throw invalidRequest(
        `ExposeHeader "${name}" contains wildcard. We currently do not support wildcard for ` +
          'ExposeHeader.',
      );
    }
    if (!/^[!#$%&'+\-.^_`|~0-9A-Za-z]+$/.test(name)) {
      throw invalidRequest(`ExposeHeader "${name}" contains invalid character.`);
    }
  }
}

function renderCorsConfiguration(rules: readonly CorsRule[]): string {
  return xmlDocument(
    'CORSConfiguration',
    rules.map((rule) =>
      element('CORSRule', [
        optionalElement('ID', rule.id),
        ...rule.allowedMethods.map((method) => textElement('AllowedMethod', method)),
        ...rule.allowedOrigins.map((origin) => textElement('AllowedOrigin', origin)),
        ...rule.allowedHeaders.map((header) => textElement('AllowedHeader', header)),
        optionalElement('MaxAgeSeconds', rule.maxAgeSeconds),
        ...rule.exposeHeaders.map((header) => textElement('ExposeHeader', header)),
      ]),
    ),
  );
}
