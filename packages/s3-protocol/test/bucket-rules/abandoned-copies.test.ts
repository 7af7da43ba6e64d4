import type { BucketRecord, VersionHead } from '@azimuth/records';

import { abandonedCopies } from '../../src/bucket-rules/replication';

const RULE = { id: 'r', priority: 1, prefix: '', tags: {}, destination: { bucket: 'copy' } };
const HEAD = { key: 'k', tags: {}, replication: { copy: { rule: 'r', status: 'FAILED' } } };

describe('L-20: a rule that keeps its id no longer wants a copy', () => {
  it.each([
    ['with another prefix', {}, { prefix: 'k' }, { prefix: 'other' }],
    ['with another tag', { tags: { a: '1' } }, { tags: { a: '1' } }, { tags: { a: '2' } }],
    ['without markers', { isDeleteMarker: true }, { copiesDeleteMarkers: true }, {}],
    ['without SSE-KMS', { encryption: { mode: 'SSE-KMS' } }, { copiesKmsObjects: true }, {}],
    ['without changes of replicas', { replica: {} }, { copiesReplicaModifications: true }, {}],
  ])('%s', (_name, version, before, after) => {
    const abandonedBy = (rule: object): readonly string[] => {
      const configurations = { replication: JSON.stringify({ rules: [{ ...RULE, ...rule }] }) };
      const head = { ...HEAD, ...version } as unknown as VersionHead;
      return abandonedCopies({ configurations } as unknown as BucketRecord, head);
    };
    expect([abandonedBy(before), abandonedBy(after)]).toEqual([[], ['copy']]);
  });
});
