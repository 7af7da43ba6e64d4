import { join } from 'node:path';

import { loadPackageDefinition } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import type { PackageDefinition } from '@grpc/proto-loader';

import type { ProtoGrpcType as MetadataTypes } from './gen/metadata';
import type { ProtoGrpcType as RaftTypes } from './gen/raft';
import type { ProtoGrpcType as StorageTypes } from './gen/storage';

/** `src/` and `dist/` lie equally deep, so this holds for both. */
const PROTO_DIRECTORY = join(__dirname, '..', '..', '..', 'proto');

/** Loads the services and messages of a file in `proto/`. protobufjs encodes them. */
export function loadDefinition(file: string): PackageDefinition {
  return loadSync(file, {
    includeDirs: [PROTO_DIRECTORY],
    keepCase: false,
    longs: Number,
    enums: String,
    defaults: true,
  });
}

function loadPackage(name: 'metadata' | 'raft' | 'storage'): unknown {
  return loadPackageDefinition(loadDefinition(`azimuth/${name}/v1/${name}.proto`));
}

const metadata = (loadPackage('metadata') as MetadataTypes).azimuth.metadata.v1;
const raft = (loadPackage('raft') as RaftTypes).azimuth.raft.v1;
const storage = (loadPackage('storage') as StorageTypes).azimuth.storage.v1;

/** Client constructors and service definitions of `proto/`, typed by the generated types. */
export const MetadataStub = metadata.Metadata;
export const metadataService = metadata.Metadata.service;
export const RaftStub = raft.Raft;
export const raftService = raft.Raft.service;
export const StorageStub = storage.Storage;
export const storageService = storage.Storage.service;
