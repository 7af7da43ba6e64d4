import { isShardSumTarget, parseShardSum } from '@azimuth/cluster-client';
import type { ShardAttributes, ShardCut, ShardSumRequest } from '@azimuth/cluster-client';
import { invalidArgument } from '@azimuth/common';
import { SHARDS_PER_BLOB_MAX, stripeLayout } from '@azimuth/placement';
import { isBlobId } from '@azimuth/records';

import type { ShardId } from '../segment/shard-id';

/** A parsed and validated request of the protocol in `storage-client.ts` of `cluster-client`. */
export type ShardRequest =
  | {
      readonly kind: 'put';
      readonly diskId: string;
      readonly id: ShardId;
      readonly attributes: ShardAttributes;
      readonly sender?: string | undefined;
    }
  | {
      readonly kind: 'get';
      readonly diskId: string;
      readonly id: ShardId;
      readonly offsetBytes: number;
      /** The number of bytes to read; null for the rest of the shard. */
      readonly lengthBytes: number | null;
      readonly isUnchecked?: boolean | undefined;
      readonly sender?: string | undefined;
    }
  | { readonly kind: 'cut'; readonly diskId: string; readonly id: ShardId; readonly cut: ShardCut }
  | { readonly kind: 'sum'; readonly sum: ShardSumRequest }
  | { readonly kind: 'head' | 'delete'; readonly diskId: string; readonly id: ShardId }
  | {
      readonly kind: 'list';
      readonly diskId: string;
      readonly pgId: number;
      readonly afterBlobId: string | null;
      readonly limit: number;
    };

const SHARD_PATH = /^\/shards\/([0-9a-f]{32})\/([0-9a-f]{32})\/([0-9]{1,2})$/;
const DISK_PATH = /^\/shards\/([0-9a-f]{32})$/;
const LIST_LIMIT_DEFAULT = 1000;

/** Parses a shard request's method and URL. @throws StoreError INVALID_ARGUMENT. */
export function parseShardRequest(method: string, target: string): ShardRequest {
  if (!isShardSumTarget(target)) return parseOfDisk(method, target);
  if (method !== 'GET') throw invalidArgument('method');
  return { kind: 'sum', sum: parseShardSum(target) };
}

function parseOfDisk(method: string, target: string): ShardRequest {
  const queryAt = target.includes('?') ? target.indexOf('?') : target.length;
  const path = target.slice(0, queryAt);
  const query = new URLSearchParams(target.slice(queryAt + 1));
  const diskMatch = DISK_PATH.exec(path);
  if (diskMatch !== null && method === 'GET') return parseList(diskMatch[1] ?? '', query);
  const match = SHARD_PATH.exec(path);
  if (match === null) throw invalidArgument('unknown path');
  const [, diskId = '', blobId = '', index = ''] = match;
  const id: ShardId = { blobId, shardIndex: Number(index) };
  if (id.shardIndex >= SHARDS_PER_BLOB_MAX) throw invalidArgument('shardIndex');
  return parseOfShard(method, diskId, id, query);
}

function parseOfShard(
  method: string,
  diskId: string,
  id: ShardId,
  query: URLSearchParams,
): ShardRequest {
  const sender = query.get('sender') ?? undefined;
  switch (method) {
    case 'PUT':
      return { kind: 'put', diskId, id, sender, attributes: parseAttributes(query) };
    case 'POST':
      return { kind: 'cut', diskId, id, cut: parseCut(query) };
    case 'GET':
      return {
        kind: 'get',
        diskId,
        id,
        sender,
        isUnchecked: query.has('unchecked'),
        ...parseRange(query),
      };
    case 'HEAD':
      return { kind: 'head', diskId, id };
    case 'DELETE':
      return { kind: 'delete', diskId, id };
    default:
      throw invalidArgument('method');
  }
}

function parseCut(query: URLSearchParams): ShardCut {
  return { blobSizeBytes: count(query, 'size'), tableChecksum: count(query, 'checksum') };
}

function parseRange(query: URLSearchParams): { offsetBytes: number; lengthBytes: number | null } {
  return {
    offsetBytes: query.has('offset') ? count(query, 'offset') : 0,
    lengthBytes: query.has('length') ? count(query, 'length') : null,
  };
}

function parseList(diskId: string, query: URLSearchParams): ShardRequest {
  const after = query.get('after') ?? '';
  if (after !== '' && !isBlobId(after)) throw invalidArgument('after');
  return {
    kind: 'list',
    diskId,
    pgId: count(query, 'pg'),
    afterBlobId: after === '' ? null : after,
    limit: query.has('limit') ? count(query, 'limit') : LIST_LIMIT_DEFAULT,
  };
}

/** Parses a PUT's shard attributes. Computes the shard size, so a client cannot misstate it. */
function parseAttributes(query: URLSearchParams): ShardAttributes {
  const profile = { k: count(query, 'k'), m: count(query, 'm') };
  const blobSizeBytes = count(query, 'size');
  const blockBytes = count(query, 'block');
  const isProfile = profile.k >= 1 && profile.k + profile.m <= SHARDS_PER_BLOB_MAX;
  if (!isProfile || blobSizeBytes < 1 || blockBytes < 1) throw invalidArgument('attributes');
  const { shardSizeBytes } = stripeLayout(blobSizeBytes, profile, blockBytes);
  return { pgId: count(query, 'pg'), profile, blobSizeBytes, blockBytes, shardSizeBytes };
}

/** Parses an unsigned decimal parameter. `Number()` alone accepts hex, floats and spaces. */
function count(query: URLSearchParams, name: string): number {
  const text = query.get(name) ?? '';
  const value = Number(text);
  if (!/^[0-9]{1,16}$/.test(text) || !Number.isSafeInteger(value)) throw invalidArgument(name);
  return value;
}
