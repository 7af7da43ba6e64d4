/**
 * G-18: each XML element and each value of an enumeration in the S3 API is implemented, or refused,
 * or listed here with a reason. After `scripts/gen-s3-model.ts` has read a newer model, these tests
 * name what is new. A new element that we implement goes into `sample-documents.ts`.
 */
import { digestBytes } from '@azimuth/cluster-client';
import { locateObject } from '@azimuth/objects';
import type { ChecksumAlgorithm } from '@azimuth/records';
import { DAY_MS, parseXml } from '@azimuth/s3-protocol';
import type { XmlElement } from '@azimuth/s3-protocol';

import { CHECKSUM_ALGORITHMS, checksumHeader } from '../../src/s3/checksums/checksum-headers';
import { renderElement } from '../../src/s3/configuration/element-shape';
import { BUCKET, documentOf, text } from '../s3/harness';
import type { Call, Reply } from '../s3/harness';
import { ModelHarness, treeOf } from './model-harness';
import { CONTENT, KEY } from './sample-documents';
import { elementsOf, enums, served } from './service-model';

/** XML elements that get 501 whatever they contain, by operation. */
const REFUSED_ELEMENTS: Readonly<Record<string, readonly string[]>> = {
  CreateBucket: ['Bucket', 'Location'],
  PutBucketLogging: ['LoggingEnabled/TargetGrants/Grant'],
  PutBucketNotificationConfiguration: ['CloudFunctionConfiguration/InvocationRole'],
  PutBucketReplication: ['Rule/Destination/EncryptionConfiguration/UseSourceMultiRegionKey'],
  RestoreObject: ['OutputLocation', 'SelectParameters', 'Type'],
};

const OF_ACLS = {
  'AccessControlList/Grant/Grantee/EmailAddress': 'becomes the ID of its account, as in AWS',
};

/** XML elements that are accepted but ignored, by operation, with why that is harmless. */
const UNRETURNED_ELEMENTS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  DeleteObjects: { 'Object/Key': 'any key can be deleted, and the response repeats it' },
  PutBucketAcl: OF_ACLS,
  PutBucketLogging: { 'LoggingEnabled/TargetGrants': 'must be empty' },
  PutBucketVersioning: { MfaDelete: 'must be Disabled, which it always is' },
  PutObjectAcl: OF_ACLS,
  RestoreObject: { Description: 'no operation returns it' },
};

/** Other XML elements that responses omit, by operation, with the reason. */
const ABSENT_ELEMENTS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  GetBucketLocation: { LocationConstraint: 'is the root of the response' },
  ListBuckets: { 'Buckets/Bucket/BucketArn': 'only directory buckets have it' },
  ListMultipartUploads: { 'Upload/VersionId': 'a version gets its id when it is completed' },
  ListObjectAnnotations: {
    'Annotations/AnnotationEntry': 'no object has annotations',
    ContinuationToken: 'an empty list has one page',
    NextContinuationToken: 'an empty list has one page',
  },
};

/** The grantee's redundant type attribute, which `access-control-lists.test.ts` covers. */
const GRANTEE_TYPE = 'AccessControlList/Grant/Grantee/xsi:type';

const OTHER_CLASSES = [
  ...['OUTPOSTS', 'SNOW', 'EXPRESS_ONEZONE', 'FSX_OPENZFS', 'FSX_ONTAP'],
  ...['AWS_BACKUP_WARM', 'AWS_BACKUP_LOW_COST_WARM'],
];
const OTHER_ENCRYPTIONS = ['aws:fsx', 'aws:backup'];

/** Enum values that are rejected, by operation and element. All others are accepted. */
const REFUSED_VALUES: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  // A bucket is in the region of its cluster.
  CreateBucket: { LocationConstraint: enums.get('BucketLocationConstraint')! },
  PutBucketAbac: { Status: ['Enabled'] },
  PutBucketEncryption: {
    'Rule/ApplyServerSideEncryptionByDefault/SSEAlgorithm': OTHER_ENCRYPTIONS,
  },
  PutBucketInventoryConfiguration: { 'Destination/S3BucketDestination/Format': ['ORC'] },
  PutBucketReplication: {
    'Rule/Destination/StorageClass': OTHER_CLASSES,
    'Rule/ExistingObjectReplication/Status': ['Enabled'],
  },
  PutBucketVersioning: { MfaDelete: ['Enabled'] },
};

const UNKNOWN = 'Future';

interface XmlPosition {
  /** The element's path below the document root. Empty for the root itself. */
  readonly path: string;
  readonly found: XmlElement;
  /** Returns the whole document with this element replaced by `others`. */
  readonly replace: (...others: XmlElement[]) => XmlElement;
}

function positionsIn(
  found: XmlElement,
  path = '',
  replace: XmlPosition['replace'] = (root) => root,
): XmlPosition[] {
  const below = found.children.flatMap((child) =>
    positionsIn(child, path === '' ? child.name : `${path}/${child.name}`, (...others) =>
      replace({
        ...found,
        children: found.children.flatMap((each) => (each === child ? others : each)),
      }),
    ),
  );
  return [{ path, found, replace }, ...below];
}

function withChild({ found, replace }: XmlPosition, name: string): XmlElement {
  return replace({ ...found, children: [...found.children, treeOf(name, '')] });
}

const parentOf = (path: string): string => path.replace(/\/?[^/]*$/, '');
const sorted = (paths: Iterable<string>): string[] => [...new Set(paths)].sort();
const isAccepted = ({ code, bytes }: Reply): boolean => code === null && !bytes.includes('<Error>');

/** The outermost elements of the model that are not in `present`. */
function missing(operation: string, side: 'request' | 'response', present: ReadonlySet<string>) {
  const paths = elementsOf(operation, side).map(({ path }) => path);
  const isThere = (path: string): boolean =>
    path === '' || path === GRANTEE_TYPE || present.has(path);
  return sorted(paths.filter((path) => !isThere(path) && isThere(parentOf(path))));
}

/** A new harness, and the samples of an operation. */
async function open(operation: string) {
  const harness = await ModelHarness.create(operation);
  const samples = await harness.samples(operation);
  const send = (document: XmlElement) =>
    harness.send(operation, { body: renderElement(document).xml });
  return { harness, samples, send, positions: samples.flatMap((sample) => positionsIn(sample)) };
}

const withDocuments = (side: 'request' | 'response'): string[] =>
  served.map(({ name }) => name).filter((name) => elementsOf(name, side).length > 0);
const getterOf = (operation: string): string | null =>
  operation.startsWith('Put') ? operation.replace('Put', 'Get') : null;
const CURRENT: Call = { key: KEY, query: { id: 'id' } };

describe.each(withDocuments('request'))('the document of %s', (operation) => {
  const elements = elementsOf(operation, 'request');
  let at: Awaited<ReturnType<typeof open>>;
  beforeAll(async () => (at = await open(operation)));

  /** Fetches the stored document's elements. Null if no operation returns it. */
  async function readBack(): Promise<XmlPosition[] | null> {
    const getter = getterOf(operation);
    return getter === null
      ? null
      : positionsIn(documentOf(await at.harness.s3.send(getter, CURRENT)));
  }

  /** Applies `change` to each element in turn, and returns the paths where that is accepted. */
  async function accepted(
    positions: readonly XmlPosition[],
    change: (position: XmlPosition) => XmlElement,
  ) {
    const paths: string[] = [];
    for (const position of positions)
      if (isAccepted(await at.send(change(position)))) paths.push(position.path);
    return sorted(paths);
  }

  it('has a sample for each element, or refuses it with 501', async () => {
    const refused = missing(operation, 'request', new Set(at.positions.map(({ path }) => path)));
    expect(refused).toEqual(REFUSED_ELEMENTS[operation] ?? []);
    for (const path of refused) {
      const name = path.split('/').at(-1)!;
      const parent = at.positions.find((position) => position.path === parentOf(path))!;
      const reply = await at.send(withChild(parent, name));
      expect(reply).toMatchObject({ status: 501, detail: { Element: name } });
    }
  });

  it('is returned as it was put, or else each of its values is checked', async () => {
    const lost: string[] = [];
    for (const sample of at.samples) {
      const reply = await at.send(sample);
      expect([reply.message, isAccepted(reply), sample]).toEqual([null, true, sample]);
      const leaves = positionsIn(sample).filter(({ found }) => found.children.length === 0);
      const returned = await readBack();
      if (returned === null) {
        lost.push(
          ...(await accepted(leaves, ({ found, replace }) => replace({ ...found, text: '?' }))),
        );
        continue;
      }
      for (const { path, found } of leaves) {
        if (!returned.some((each) => each.path === path && each.found.text === found.text))
          lost.push(path);
      }
    }
    expect(sorted(lost)).toEqual(Object.keys(UNRETURNED_ELEMENTS[operation] ?? {}));
  });

  it('is refused with an unknown element in any position', async () => {
    expect(await accepted(at.positions, (position) => withChild(position, UNKNOWN))).toEqual([]);
  });

  it('is refused with an element twice, unless both are items of a list and are kept', async () => {
    const dropped: string[] = [];
    for (const { path, found, replace } of at.positions.filter(
      (position) => position.path !== '',
    )) {
      if (!isAccepted(await at.send(replace(found, found)))) continue;
      const isList = elements.some((each) => each.path === path && each.repeats);
      const kept = (await readBack())?.filter((each) => each.path === path);
      if (!isList || kept?.length === 1) dropped.push(path);
    }
    expect(dropped).toEqual([]);
  });

  it('is refused with text in the place of children', async () => {
    const parents = at.positions.filter(({ found }) => found.children.length > 0);
    expect(
      await accepted(parents, ({ found, replace }) => replace(treeOf(found.name, UNKNOWN))),
    ).toEqual([]);
  });

  it('accepts each value of an enumeration but the listed ones, and no other', async () => {
    const refused: Record<string, string[]> = {};
    for (const { path, values } of elements) {
      const positions = at.positions.filter((position) => position.path === path);
      if (values.length === 0 || positions.length === 0) continue;
      const isValid = async (text: string): Promise<boolean> => {
        for (const { found, replace } of positions) {
          if (isAccepted(await at.send(replace({ ...found, text })))) return true;
        }
        return false;
      };
      expect([path, await isValid(UNKNOWN)]).toEqual([path, false]);
      for (const value of values) {
        if (!(await isValid(value)) && refused[path]?.includes(value) !== true)
          (refused[path] ??= []).push(value);
      }
    }
    expect(refused).toEqual(REFUSED_VALUES[operation] ?? {});
  });
});

it('S-6: refuses a restore with two different tiers', async () => {
  const { send } = await open('RestoreObject');
  const restore = (Tier: string) =>
    send(treeOf('RestoreRequest', { Days: 1, Tier, GlacierJobParameters: { Tier: 'Bulk' } }));
  expect([(await restore('Bulk')).status, (await restore('Expedited')).code]).toEqual([
    202,
    'MalformedXML',
  ]);
});

/** Builds a call with this header or parameter, plus those that must accompany it. */
async function callWith(name: string, value: string, body: string): Promise<Call> {
  if (name === 'encoding-type') return { query: { [name]: value } };
  const headers = { [name]: value };
  if (name === 'x-amz-acl') return { headers };
  if (name === 'x-amz-checksum-type') headers['x-amz-checksum-algorithm'] = 'CRC32';
  if (name === 'x-amz-object-lock-mode')
    headers['x-amz-object-lock-retain-until-date'] = '2030-01-01T00:00:00Z';
  if (name === 'x-amz-object-lock-event-hold' && value === 'ON') {
    headers['x-amz-object-lock-mode'] = 'GOVERNANCE';
    headers['x-amz-object-lock-event-hold-duration-days'] = '1';
  }
  if (name === 'x-amz-sdk-checksum-algorithm') {
    const algorithm: ChecksumAlgorithm =
      CHECKSUM_ALGORITHMS.find((each) => each === value) ?? 'CRC32';
    headers[checksumHeader(algorithm)] = (await digestBytes(algorithm, Buffer.from(body))).toString(
      'base64',
    );
  }
  return { headers, body };
}

it('accepts each value of a header or parameter but these, and no other', async () => {
  const [known, accepted, ignored] = [new Set<string>(), new Set<string>(), new Set<string>()];
  for (const { name: operation, choices } of served.filter((each) => each.choices.length > 0)) {
    const { harness, samples } = await open(operation);
    const body = samples[0] === undefined ? '' : renderElement(samples[0]).xml;
    for (const [name, enumeration] of choices) {
      const isValid = async (value: string): Promise<boolean> =>
        isAccepted(await harness.send(operation, await callWith(name, value, body)));
      for (const value of enums.get(enumeration)!) {
        const choice = `${name}: ${value}`;
        known.add(choice);
        if (!accepted.has(choice) && (await isValid(value))) accepted.add(choice);
      }
      if (await isValid(UNKNOWN))
        ignored.add(name === 'x-amz-request-payer' ? name : `${operation} ${name}`);
    }
  }
  expect(sorted([...known].filter((choice) => !accepted.has(choice)))).toEqual(
    sorted([
      'x-amz-bucket-namespace: account-regional',
      ...OTHER_ENCRYPTIONS.map((value) => `x-amz-server-side-encryption: ${value}`),
      ...OTHER_CLASSES.map((value) => `x-amz-storage-class: ${value}`),
    ]),
  );
  expect(sorted(ignored)).toEqual([
    // An unknown value counts as no consent, which only a Requester Pays bucket rejects.
    'x-amz-request-payer',
  ]);
});

describe('responses', () => {
  /** The XML paths seen in each operation's responses. */
  const written = new Map<string, Set<string>>();

  /** Opens a harness whose responses go into `written`. */
  async function observed(operation: string): ReturnType<typeof open> {
    const at = await open(operation);
    const { s3 } = at.harness;
    const send = s3.send.bind(s3);
    s3.send = async (name, call) => {
      const reply = await send(name, call);
      expect([name, reply.message]).toEqual([name, null]);
      if (reply.bytes.length === 0) return reply;
      const paths = positionsIn(parseXml(reply.bytes)).map(({ path }) => path);
      written.set(name, new Set([...(written.get(name) ?? []), ...paths]));
      return reply;
    };
    return at;
  }

  async function readConfigurations(operation: string, getter: string): Promise<void> {
    const { harness, samples, send } = await observed(operation);
    const { s3 } = harness;
    const lister = served.find(({ name }) => name === `${operation.replace('Put', 'List')}s`)?.name;
    for (const sample of samples) {
      await send(sample);
      await s3.send(getter, CURRENT);
      if (lister !== undefined) await s3.send(lister);
    }
    if (lister === undefined) return;
    // A page has 100 configurations.
    for (let id = 0; id < 100; id += 1) {
      const body = renderElement(samples[0]!).xml.replace('<Id>id<', `<Id>${id}<`);
      await s3.send(operation, { body, query: { id: `${id}` } });
      s3.clock.advance(1_000);
    }
    const token = text(documentOf(await s3.send(lister)), 'NextContinuationToken')!;
    await s3.send(lister, { query: { 'continuation-token': token } });
  }

  async function readChecksums(): Promise<void> {
    const { harness, samples, send } = await observed('CompleteMultipartUpload');
    const { s3 } = harness;
    const all = { 'x-amz-object-attributes': enums.get('ObjectAttributes')!.join() };
    for (const sample of samples) {
      await send(sample);
      await s3.send('GetObjectAttributes', { key: KEY, headers: all });
    }
    for (const algorithm of CHECKSUM_ALGORITHMS) {
      await harness.send('CopyObject', { headers: { 'x-amz-checksum-algorithm': algorithm } });
      await s3.send('ListParts', {
        key: KEY,
        query: { uploadId: await harness.upload(algorithm) },
      });
    }
  }

  async function readListings(): Promise<void> {
    const { harness } = await observed('ListObjects');
    const { s3 } = harness;
    await s3.setVersioning('enabled');
    for (const key of ['a/folder/1', 'a1', 'a2'])
      await s3.send('CreateMultipartUpload', {
        key,
        headers: { 'x-amz-checksum-algorithm': 'CRC32' },
      });
    for (const key of ['a/folder/1', 'a0', 'a2']) await s3.put(key, CONTENT);
    const checksum = await callWith('x-amz-sdk-checksum-algorithm', 'CRC32', '');
    const put = await s3.put('a1', '', {
      headers: { ...checksum.headers, 'x-amz-storage-class': 'GLACIER' },
    });
    await s3.send('RestoreObject', {
      key: 'a1',
      body: '<RestoreRequest><Days>2</Days></RestoreRequest>',
    });
    s3.clock.advance(DAY_MS);
    const { group, address } = locateObject(s3.context.view.knownBucket(BUCKET)!, 'a1', s3.context);
    await s3.metadata.index(group, 'SettleRestore', {
      ...address,
      versionId: put.headers['x-amz-version-id']!,
    });
    for (const version of ['', '<VersionId>null</VersionId>', '<VersionId>?</VersionId>']) {
      await harness.send('DeleteObjects', {
        body: `<Delete><Object><Key>a0</Key>${version}</Object></Delete>`,
      });
    }
    const headers = { 'x-amz-optional-object-attributes': 'RestoreStatus' };
    const common = {
      prefix: 'a',
      delimiter: '/',
      'encoding-type': 'url',
      'fetch-owner': 'true',
      'start-after': 'a',
    };
    await s3.bucket('a-1');
    await s3.bucket('a-2');
    for (const limit of ['1', '2', '1000']) {
      const query = { ...common, 'max-keys': limit, 'max-uploads': limit, 'max-buckets': limit };
      for (const name of [
        'ListBuckets',
        'ListObjects',
        'ListObjectVersions',
        'ListMultipartUploads',
      ]) {
        await s3.send(name, { query, headers });
      }
      const token = text(
        documentOf(await s3.send('ListObjectsV2', { query, headers })),
        'NextContinuationToken',
      );
      if (token !== null)
        await s3.send('ListObjectsV2', { query: { 'continuation-token': token } });
    }
    const body = JSON.stringify({
      Statement: {
        Effect: 'Allow',
        Principal: '*',
        Action: 's3:GetObject',
        Resource: `arn:aws:s3:::${BUCKET}/*`,
      },
    });
    await s3.send('PutBucketPolicy', { body });
    for (const name of ['GetBucketPolicyStatus', 'GetBucketLocation', 'ListObjectAnnotations'])
      await s3.send(name, CURRENT);
  }

  beforeAll(async () => {
    for (const operation of withDocuments('request')) {
      const getter = getterOf(operation);
      if (getter !== null) await readConfigurations(operation, getter);
    }
    await readChecksums();
    await readListings();
  });

  // No bucket has metadata tables, so these operations return 404.
  const responding = withDocuments('response').filter(
    (name) => !name.startsWith('GetBucketMetadata'),
  );

  it.each(responding)('of %s have each element but the listed ones, and no other', (operation) => {
    const put = operation.replace('Get', 'Put');
    const paths = written.get(operation) ?? new Set();
    const ofRequest = [
      ...(REFUSED_ELEMENTS[put] ?? []),
      ...Object.keys(UNRETURNED_ELEMENTS[put] ?? {}),
    ];
    expect(
      missing(operation, 'response', paths).filter((path) => !ofRequest.includes(path)),
    ).toEqual(Object.keys(ABSENT_ELEMENTS[operation] ?? {}));
    const known = new Set(['', ...elementsOf(operation, 'response').map(({ path }) => path)]);
    expect([...paths].filter((path) => !known.has(path))).toEqual([]);
  });
});
