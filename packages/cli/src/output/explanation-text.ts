import type {
  BlobExplanation,
  BucketExplanation,
  Explanation,
  MetadataDurability,
  ResultOf,
} from '@azimuth/admin';
import { counted } from '@azimuth/common';
import { describeSurvival } from '@azimuth/placement';

import {
  describeVoters,
  renderBlobAtRisk,
  renderMetadata,
  renderProfiles,
} from './durability-text';
import { renderColumns, renderTime } from './table';

/** Renders the output of `azimuth bucket explain s3://bucket/key`. */
export function renderExplanation(version: Explanation): string[] {
  const { bucket, head, indexGroup, metadata, inlineBytes, blobs } = version;
  const lines = [
    `s3://${bucket}/${head.key}`,
    `  version ${head.versionId}${head.isDeleteMarker ? ', a delete marker' : ''}`,
    `  ${head.sizeBytes} bytes, ${head.storageClass}, ` + renderTime(head.lastModifiedMs),
    `  metadata in ${indexGroup}: ${describeMetadata(metadata)}`,
  ];
  if (inlineBytes !== null) {
    lines.push(`  the body (${counted(inlineBytes, 'byte')}) is stored with the metadata`);
  }
  lines.push(`  the version ${describeSurvival(version.losses)}`);
  return [...lines, ...blobs.flatMap(renderBlob)];
}

function describeMetadata(metadata: MetadataDurability | null): string {
  if (metadata === null) return 'no voter responds now';
  const survival = metadata.hasQuorum ? describeSurvival(metadata.losses) : 'has no majority now';
  return `${survival} (voters: ${describeVoters(metadata)})`;
}

/** Renders the output of `azimuth bucket explain --all-versions`. */
export function renderVersions({ versions, isTruncated }: ResultOf<'ExplainVersions'>): string[] {
  const lines = versions.flatMap((version, index) => [
    ...(index === 0 ? [] : ['']),
    ...renderExplanation(version),
  ]);
  if (isTruncated) {
    lines.push(
      '',
      `only the newest ${versions.length} versions are shown; use --version-id for others`,
    );
  }
  return lines;
}

/** Renders the output of `azimuth bucket explain s3://bucket`. */
export function renderBucket(explained: BucketExplanation): string[] {
  const { bucket, versioning, outagePolicy, sample, versions } = explained;
  const { profiles, metadata, blobsAtRisk, atLeast } = explained;
  const what = sample.isComplete
    ? `all ${counted(sample.versionsRead, 'version')}`
    : `a sample of ${counted(sample.versionsRead, 'version')} from the first ` +
      `${sample.versionsListed}`;
  const who = sample.isComplete ? 'the bucket' : 'the sample';
  return [
    `s3://${bucket}`,
    `  versioning: ${versioning}; outage policy: ${outagePolicy}`,
    `  inspected ${what}: ${versions.inBlobs} in ${counted(sample.blobsRead, 'blob')}, ` +
      `${versions.inline} stored with the metadata, ` +
      counted(versions.deleteMarkers, 'delete marker'),
    `  ${who} ${describeSurvival(explained.losses)}`,
    atLeast === null
      ? '  the rest of the bucket: unknown, because some repair work could not be read'
      : `  all data in the cluster ${describeSurvival(atLeast.losses)}, ` +
        'except objects in one zone (ONEZONE_IA)',
    ...(profiles.length === 0 ? [] : ['', ...renderProfiles(profiles)]),
    '',
    ...renderMetadata(metadata),
    ...renderRepairs(blobsAtRisk),
  ];
}

function renderRepairs(blobs: BucketExplanation['blobsAtRisk']): string[] {
  if (blobs === null)
    return ['', 'blobs that wait for repair: unknown, because an index group does not respond'];
  if (blobs.length === 0) return [];
  return ['', 'blobs that wait for repair:', ...blobs.map(renderBlobAtRisk)];
}

function renderBlob(blob: BlobExplanation): string[] {
  const reduced = blob.isReduced ? ', reduced protection until it is re-striped' : '';
  const inZone = blob.zone === null ? '' : `, all shards in zone ${blob.zone}`;
  const fatal = blob.zone === null ? '' : `, and is lost with zone ${blob.zone}`;
  const zones = blob.zones.map(({ zone, live, slots }) => `zone ${zone}: ${live} of ${slots}`);
  const table = renderColumns(blob.shards, {
    SHARD: ({ shardIndex }) => shardIndex,
    ZONE: ({ zone }) => zone,
    NODE: ({ nodeId }) => nodeId,
    DISK: ({ diskId }) => diskId.slice(0, 8),
    STATE: ({ presence }) => presence,
  });
  return [
    '',
    `blob ${blob.blobId}: ${counted(blob.sizeBytes, 'byte')}, ` +
      `${blob.profile} in group ${blob.pgId}` +
      inZone +
      reduced,
    ...table.map((line) => `  ${line}`),
    `  ${zones.join(', ')}`,
    `  the blob ${describeSurvival(blob.losses)}${blob.risk === 'lost' ? '' : fatal}`,
    ...blob.reasons.map((reason) => `  at risk: ${reason}`),
  ];
}
