import type { BucketRecord } from '@azimuth/records';
import { matchingRules, S3Error } from '@azimuth/s3-protocol';

import {
  parseReplicationConfiguration,
  renderReplicationConfiguration,
} from '../../../src/s3/configuration/replication/replication-document';

const ROLE = 'arn:aws:iam::000000000001:role/copy';
const BUCKET = '<Bucket>arn:aws:s3:::copy</Bucket>';
const TO_COPY = `<Destination>${BUCKET}</Destination>`;
const NO_MARKERS = '<DeleteMarkerReplication><Status>Disabled</Status></DeleteMarkerReplication>';
const TAG = '<Tag><Key>team</Key><Value>a</Value></Tag>';
const TIME = '<Time><Minutes>15</Minutes></Time>';
const THRESHOLD = '<EventThreshold><Minutes>15</Minutes></EventThreshold>';
const KMS = '<SseKmsEncryptedObjects><Status>Disabled</Status></SseKmsEncryptedObjects>';

function configuration(...rules: string[]): string {
  const all = rules.map((rule) => `<Rule>${rule}</Rule>`).join('');
  return `<ReplicationConfiguration><Role>${ROLE}</Role>${all}</ReplicationConfiguration>`;
}

/** Renders a complete V2 replication rule, in the element order that AWS returns. */
function rule({ id = 'r', priority = 1, filter = '', source = '', destination = '' }): string {
  return (
    `<ID>${id}</ID><Priority>${priority}</Priority><Filter>${filter}</Filter>` +
    `<Status>Enabled</Status>${source}<Destination>${BUCKET}${destination}</Destination>` +
    NO_MARKERS
  );
}

function parse(document: string): ReturnType<typeof parseReplicationConfiguration> {
  let count = 0;
  return parseReplicationConfiguration(Buffer.from(document), () => `made-${(count += 1)}`);
}

function refusal(document: string): readonly [code: string, message: string] {
  try {
    parse(document);
  } catch (error) {
    if (error instanceof S3Error) return [error.code, error.message];
    throw error;
  }
  throw new Error('the document was accepted');
}

describe('a replication configuration that is stored', () => {
  it('R-2, R-3: says for a rule of the first version what the document does not say', () => {
    const document = configuration(
      `<Status>Enabled</Status><Prefix>a/</Prefix>${TO_COPY}`,
      `<Status>Disabled</Status>${TO_COPY}`,
    );
    expect(JSON.parse(JSON.stringify(parse(document)))).toEqual({
      role: ROLE,
      rules: [
        {
          id: 'made-1',
          isEnabled: true,
          priority: null,
          prefix: 'a/',
          tags: {},
          destination: { bucket: 'copy' },
          copiesDeleteMarkers: null,
        },
        {
          id: 'made-2',
          isEnabled: false,
          priority: null,
          prefix: '',
          isPrefixOmitted: true,
          tags: {},
          destination: { bucket: 'copy' },
          copiesDeleteMarkers: null,
        },
      ],
    });
  });

  it('has everything that a rule of the second version can state', () => {
    const document = configuration(
      rule({
        filter: `<And><Prefix>a/</Prefix>${TAG}</And>`,
        source:
          `<SourceSelectionCriteria>${KMS}<ReplicaModifications><Status>Enabled</Status>` +
          '</ReplicaModifications></SourceSelectionCriteria>' +
          '<ExistingObjectReplication><Status>Disabled</Status></ExistingObjectReplication>',
        destination:
          '<Account>000000000002</Account><StorageClass>STANDARD_IA</StorageClass>' +
          '<AccessControlTranslation><Owner>Destination</Owner></AccessControlTranslation>' +
          `<ReplicationTime><Status>Enabled</Status>${TIME}</ReplicationTime>` +
          `<Metrics><Status>Enabled</Status>${THRESHOLD}</Metrics>`,
      }),
    );
    expect(parse(document).rules).toEqual([
      {
        id: 'r',
        isEnabled: true,
        priority: 1,
        prefix: 'a/',
        tags: { team: 'a' },
        destination: {
          bucket: 'copy',
          account: '000000000002',
          storageClass: 'STANDARD_IA',
          overridesOwner: true,
          hasMetrics: true,
          hasEventThreshold: true,
          hasTimeControl: true,
        },
        copiesDeleteMarkers: false,
        copiesReplicaModifications: true,
        copiesExistingObjects: false,
        copiesKmsObjects: false,
      },
    ]);
  });

  const METRICS = '<Metrics><Status>Disabled</Status></Metrics>';
  it.each([
    ['the first version', `<ID>r</ID><Prefix>a/</Prefix><Status>Enabled</Status>${TO_COPY}`],
    ['the first version without a prefix', `<ID>r</ID><Status>Enabled</Status>${TO_COPY}`],
    ['an empty filter', rule({})],
    ['an empty prefix', rule({ filter: '<Prefix></Prefix>' })],
    ['a prefix', rule({ filter: '<Prefix>a&amp;b/</Prefix>' })],
    ['a tag', rule({ filter: TAG })],
    ['tags', rule({ filter: `<And>${TAG}<Tag><Key>b</Key><Value></Value></Tag></And>` })],
    ['an empty prefix and a tag', rule({ filter: `<And><Prefix></Prefix>${TAG}</And>` })],
    ['disabled metrics', rule({ destination: METRICS })],
    ['metrics alone', rule({ destination: METRICS.replace('Disabled', 'Enabled') })],
    [
      'disabled time control',
      rule({
        destination: `<ReplicationTime><Status>Disabled</Status>${TIME}</ReplicationTime>${METRICS}`,
      }),
    ],
    [
      'disabled selections',
      rule({ source: `<SourceSelectionCriteria>${KMS}</SourceSelectionCriteria>` }),
    ],
  ])('is returned as it was put: %s', (_, stated) => {
    const document = configuration(stated);
    const stored = JSON.parse(JSON.stringify(parse(document))) as ReturnType<typeof parse>;
    const rendered = renderReplicationConfiguration(stored);
    expect(rendered.replace(/^<\?xml[^>]*>\s*/, '').replace(/ xmlns="[^"]*"/, '')).toBe(document);
  });
});

describe('a replication configuration that is refused', () => {
  const schema = (what: string): string =>
    `${what} for this version of Cross Region Replication configuration schema. Please refer to S3 ` +
    'Developer Guide for more information.';
  const first = `<Prefix>a/</Prefix><Status>Enabled</Status>${TO_COPY}`;
  const second = `<Filter/><Status>Enabled</Status>${TO_COPY}`;
  const rtc = (status: string, minutes: number): string =>
    `<ReplicationTime><Status>${status}</Status><Time><Minutes>${minutes}</Minutes></Time>` +
    '</ReplicationTime>';

  it.each([
    ['R-2', second, schema('Priority must be specified')],
    ['R-2', `<Priority>1</Priority>${second}`, schema('DeleteMarkerReplication must be specified')],
    ['R-2', `<Priority>1</Priority>${first}`, schema('Priority cannot be used')],
    ['R-2', first + NO_MARKERS, schema('DeleteMarkerReplication cannot be used')],
    [
      'R-9',
      '<SourceSelectionCriteria><ReplicaModifications><Status>Enabled</Status>' +
        `</ReplicaModifications></SourceSelectionCriteria>${first}`,
      schema('ReplicaModifications cannot be used'),
    ],
    [
      'R-5',
      rule({ filter: TAG }).replace('Disabled', 'Enabled'),
      'Delete marker replication is not supported if any Tag filter is specified. Please refer to ' +
        'S3 Developer Guide for more information.',
    ],
    ['R-5', rule({ filter: `<And>${TAG}${TAG}</And>` }), 'Duplicate Tag Keys are not allowed.'],
    ['R-4', rule({ priority: -1 }), 'Priority must be between 0 and 2147483647.'],
    ['R-4', rule({ priority: 2 ** 31 }), 'Priority must be between 0 and 2147483647.'],
    [
      'R-8',
      rule({ source: '<SourceSelectionCriteria/>' }),
      'SourceSelectionCriteria cannot be empty.',
    ],
    [
      'R-8',
      rule({ destination: '<EncryptionConfiguration/>' }),
      'SseKmsEncryptedObjects must be specified if EncryptionConfiguration is present.',
    ],
    [
      'R-8',
      rule({
        source: `<SourceSelectionCriteria>${KMS.replace('Dis', 'En')}</SourceSelectionCriteria>`,
      }),
      'ReplicaKmsKeyID must be specified if SseKmsEncryptedObjects tag is present.',
    ],
    [
      'R-14',
      rule({ destination: rtc('Enabled', 15) }),
      'Replication destination must contain both ReplicationTime and Metrics or neither.',
    ],
    [
      'R-14',
      rule({ destination: `${rtc('Enabled', 15)}<Metrics><Status>Disabled</Status></Metrics>` }),
      'ReplicationTime and ReplicationMetrics must have the same status.',
    ],
    [
      'R-15',
      rule({
        destination:
          '<AccessControlTranslation><Owner>Destination</Owner></AccessControlTranslation>',
      }),
      'Account must be specified if the Owner in AccessControlTranslation has a value',
    ],
  ])('%s: InvalidRequest for %s', (_, stated, message) => {
    expect(refusal(configuration(stated))).toEqual(['InvalidRequest', message]);
  });

  it.each([
    [rule({ id: 'x'.repeat(256) }), 'Rule Id cannot be greater than 255'],
    [rule({ id: 'é' }), 'Rule ID must not contain non-ASCII characters.'],
    [rule({}).replace('arn:aws:s3:::', ''), 'Invalid bucket ARN'],
    [rule({}).replace(':copy', ':Copy'), 'The specified bucket is not valid.'],
    [
      rule({ destination: '<Account/>' }),
      'The <Account> element is empty. It must contain a valid account ID.',
    ],
    [
      rule({
        destination: `${rtc('Enabled', 10)}<Metrics><Status>Enabled</Status>${THRESHOLD}</Metrics>`,
      }),
      'Invalid time minute value',
    ],
    [
      rule({
        destination: `<Metrics><Status>Enabled</Status>${THRESHOLD.replace('15', '5')}</Metrics>`,
      }),
      'Invalid event threshold minute value',
    ],
    [
      rule({ destination: `${rtc('Enabled', 15)}<Metrics><Status>Enabled</Status></Metrics>` }),
      'ReplicationMetrics must contain an event threshold',
    ],
  ])('R-3, R-14, R-15: InvalidArgument for %s', (stated, message) => {
    expect(refusal(configuration(stated))).toEqual(['InvalidArgument', message]);
  });

  it.each([
    ['no role', configuration(rule({})).replace(/<Role>.*<\/Role>/, '')],
    ['no rule', configuration()],
    ['an unknown element', configuration(`${rule({})}<DeleteReplication/>`)],
    ['an unknown element of a destination', configuration(rule({ destination: '<Endpoint/>' }))],
    ['no status', configuration(rule({}).replace('<Status>Enabled</Status>', ''))],
    ['an unknown status', configuration(rule({}).replace('Enabled', 'On'))],
    ['no destination', configuration('<Status>Enabled</Status>')],
    ['two destinations', configuration(`<Status>Enabled</Status>${TO_COPY}${TO_COPY}`)],
    ['a priority that is no number', configuration(rule({}).replace('>1<', '>high<'))],
    ['two conditions without And', configuration(rule({ filter: `<Prefix/>${TAG}` }))],
    ['And with one condition', configuration(rule({ filter: `<And>${TAG}</And>` }))],
    [
      'an unknown storage class',
      configuration(rule({ destination: '<StorageClass>X</StorageClass>' })),
    ],
    ['R-2: both versions in one rule', configuration(`<Prefix/>${rule({})}`)],
    ['R-2: both versions', configuration(first, rule({}))],
  ])('MalformedXML for %s', (_, document) => {
    expect(refusal(document)[0]).toBe('MalformedXML');
  });

  it.each([
    [
      'ExistingObjectReplication',
      rule({
        source: '<ExistingObjectReplication><Status>Enabled</Status></ExistingObjectReplication>',
      }),
    ],
  ])('NotImplemented for %s', (what, stated) => {
    const [code, message] = refusal(configuration(stated));
    expect(code).toBe('NotImplemented');
    expect(message).toContain(`does not implement ${what}.`);
  });

  it('R-4: for rules with equal ids or priorities, also to different buckets', () => {
    const other = rule({ id: 'other', priority: 1 }).replace(':copy', ':elsewhere');
    expect(refusal(configuration(rule({}), other))).toEqual([
      'InvalidRequest',
      'Found duplicate priority 1.',
    ]);
    expect(refusal(configuration(rule({}), rule({ priority: 2 })))).toEqual([
      'InvalidArgument',
      'Rule Id must be unique',
    ]);
  });

  it('R-3: for more than a thousand rules', () => {
    const rules = Array.from({ length: 1_001 }, (_, i) => rule({ id: `r${i}`, priority: i }));
    expect(parse(configuration(...rules.slice(1))).rules).toHaveLength(1_000);
    expect(refusal(configuration(...rules))).toEqual([
      'InvalidRequest',
      'The number of replication rules must not exceed the allowed limit of 1000 rules.',
    ]);
  });
});

describe('R-5: `Not` in a filter (ReplicationRuleNotOperator of the service model)', () => {
  const OTHER_TAG = TAG.replace('>a<', '>b<');
  const VERSIONS = [
    { key: 'a/1', tags: {} },
    { key: 'a/tmp/2', tags: {} },
    { key: 'a/3', tags: { team: 'a' } },
    { key: 'b/4', tags: { team: 'b' } },
  ];

  it.each([
    ['<Not><Prefix>a/</Prefix></Not>', ['b/4']],
    [`<Not>${TAG}</Not>`, ['a/1', 'a/tmp/2', 'b/4']],
    [`<Not><Or>${TAG}${OTHER_TAG}</Or></Not>`, ['a/1', 'a/tmp/2']],
    ['<Not><Or><Prefix>a/tmp/</Prefix><Prefix>b/</Prefix></Or></Not>', ['a/1', 'a/3']],
    [`<And><Prefix>a/</Prefix><Not><Or><Prefix>a/tmp/</Prefix>${TAG}</Or></Not></And>`, ['a/1']],
  ])('%s is returned as it was put, and selects %j', (filter, keys) => {
    const parsed = parse(configuration(rule({ filter })));
    expect(renderReplicationConfiguration(parsed)).toContain(`<Filter>${filter}</Filter>`);
    const configurations = { replication: JSON.stringify(parsed) };
    const bucket = { versioning: 'enabled', configurations } as unknown as BucketRecord;
    const copied = VERSIONS.filter(
      (version) => matchingRules(bucket, { ...version, isDeleteMarker: false }).length > 0,
    );
    expect(copied.map(({ key }) => key)).toEqual(keys);
  });

  it.each([
    '<Not></Not>',
    '<Not><Or></Or></Not>',
    `<Not><Prefix>a</Prefix>${TAG}</Not>`,
    `<Not><Not>${TAG}</Not></Not>`,
    `<Prefix>a</Prefix><Not>${TAG}</Not>`,
    `<Or>${TAG}</Or>`,
  ])('%s is malformed', (filter) => {
    expect(refusal(configuration(rule({ filter })))[0]).toBe('MalformedXML');
  });

  it.each(['<Prefix>a</Prefix>', TAG])('takes %s 100 times, and says so', (condition) => {
    const having = (count: number): string =>
      configuration(rule({ filter: `<Not><Or>${condition.repeat(count)}</Or></Not>` }));
    expect(parse(having(100)).rules).toHaveLength(1);
    expect(refusal(having(101))).toEqual([
      'InvalidRequest',
      expect.stringContaining('at most 100'),
    ]);
  });

  it('with a tag copies no delete markers', () => {
    const document = configuration(rule({ filter: `<Not>${TAG}</Not>` }));
    expect(refusal(document.replace('Disabled', 'Enabled'))[0]).toBe('InvalidRequest');
  });
});
