import { lookUp } from '@azimuth/common';
import { changeDocument } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';
import {
  childText,
  element,
  invalidArgument,
  optionalElement,
  S3Error,
  textElement,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';
import type { XmlElement } from '@azimuth/s3-protocol';

import { requireBucket } from '../bucket-access';
import { decodeToken, encodeToken } from '../listing';
import type { Operation, OperationContext } from '../operation';
import type { S3Request } from '../request';
import { CONFIGURATION_BYTES_MAX, readConfiguration } from './configuration-operation';
import { parseDocument, renderElement } from './element-shape';
import type { ElementShape } from './element-shape';

/** Maximum number of configurations of one kind in a bucket. */
const CONFIGURATIONS_MAX = 1000;
const PAGE_LENGTH = 100;

/** A kind of configuration of which a bucket may have several, each with an id. */
interface IdentifiedKind {
  /** The name in the API, such as `Analytics`. */
  readonly name: string;
  /** The configurations are stored under this prefix, as `analytics/ID`. */
  readonly prefix: string;
  /** The root element of the list, as in the API reference. */
  readonly listRoot: string;
  readonly shape: ElementShape;
  /** Validates the document beyond its XML structure. @throws S3Error */
  readonly check?: (
    root: XmlElement,
    bucket: BucketRecord,
    request: S3Request,
    context: OperationContext,
  ) => void | Promise<void>;
}

/** Builds Get, Put, Delete and List for a kind of bucket configuration that is keyed by id. */
export function identifiedOperations(kind: IdentifiedKind): readonly Operation[] {
  return [getIdentified(kind), putIdentified(kind), deleteIdentified(kind), listIdentified(kind)];
}

function requireId({ query }: S3Request): string {
  const id = query.get('id') ?? '';
  if (!/^[\w.-]{1,64}$/.test(id)) throw invalidArgument('Invalid configuration id', 'id', id);
  return id;
}

function requireStored(bucket: BucketRecord, kind: IdentifiedKind, id: string): string {
  const document = bucket.configurations[`${kind.prefix}/${id}`];
  if (document === undefined) throw new S3Error('NoSuchConfiguration');
  return document;
}

function getIdentified(kind: IdentifiedKind): Operation {
  return {
    name: `GetBucket${kind.name}Configuration`,
    async handle(request, context) {
      const bucket = await requireBucket(request, context);
      const stored = requireStored(bucket, kind, requireId(request));
      const { name, children } = JSON.parse(stored) as XmlElement;
      return xmlResponse(xmlDocument(name, children.map(renderElement)));
    },
  };
}

function putIdentified(kind: IdentifiedKind): Operation {
  const root = `${kind.name}Configuration`;
  return {
    name: `PutBucket${root}`,
    documentBytesMax: CONFIGURATION_BYTES_MAX,
    async handle(request, context) {
      const bucket = await requireBucket(request, context);
      const id = requireId(request);
      const document = await readConfiguration(request);
      const parsed = parseDocument(document, root, kind.shape);
      const documentId = childText(parsed, 'Id') ?? '';
      if (documentId !== id) {
        throw invalidArgument('The id of the request and of its document differ', 'Id', documentId);
      }
      await kind.check?.(parsed, bucket, request, context);
      const name = `${kind.prefix}/${id}`;
      const isNew = lookUp(bucket.configurations, name) === undefined;
      if (isNew && idsOf(bucket, kind).length >= CONFIGURATIONS_MAX) {
        throw new S3Error('TooManyConfigurations');
      }
      await changeDocument(bucket, name, JSON.stringify(parsed), context);
      return { status: 204 };
    },
  };
}

function deleteIdentified(kind: IdentifiedKind): Operation {
  return {
    name: `DeleteBucket${kind.name}Configuration`,
    async handle(request, context) {
      const bucket = await requireBucket(request, context);
      const id = requireId(request);
      requireStored(bucket, kind, id);
      await changeDocument(bucket, `${kind.prefix}/${id}`, null, context);
      return { status: 204 };
    },
  };
}

function listIdentified(kind: IdentifiedKind): Operation {
  const name = `ListBucket${kind.name}Configurations`;
  return {
    name,
    async handle(request, context) {
      const bucket = await requireBucket(request, context);
      const token = request.query.get('continuation-token');
      const after = token === undefined ? '' : decodeToken(token).key;
      const ids = idsOf(bucket, kind).filter((id) => id > after);
      const page = ids.slice(0, PAGE_LENGTH);
      const last = ids.length > page.length ? page.at(-1) : undefined;
      const document = xmlDocument(kind.listRoot, [
        optionalElement('ContinuationToken', token ?? null),
        ...page.map((id) => {
          const stored = requireStored(bucket, kind, id);
          const { children } = JSON.parse(stored) as XmlElement;
          return element(`${kind.name}Configuration`, children.map(renderElement));
        }),
        textElement('IsTruncated', last !== undefined),
        last === undefined
          ? null
          : textElement('NextContinuationToken', encodeToken({ key: last, isPrefix: false })),
      ]);
      return xmlResponse(document);
    },
  };
}

function idsOf({ configurations }: BucketRecord, { prefix }: IdentifiedKind): readonly string[] {
  return Object.keys(configurations)
    .filter((name) => name.startsWith(`${prefix}/`))
    .map((name) => name.slice(prefix.length + 1))
    .sort();
}
