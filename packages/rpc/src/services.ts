import { join } from 'node:path';

import { loadSync } from '@grpc/proto-loader';
import type { PackageDefinition } from '@grpc/proto-loader';

import type { MetadataDefinition } from './gen/azimuth/metadata/v1/Metadata';
import type { RaftDefinition } from './gen/azimuth/raft/v1/Raft';
import type { StorageDefinition } from './gen/azimuth/storage/v1/Storage';

/** The repository's `proto/` folder. The relative path is the same from `src/` and `dist/`. */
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

/** Drops a generated type's index signature, which would admit any method name. */
type Declared<Service> = {
  readonly [Name in keyof Service as string extends Name ? never : Name]: Service[Name];
};

function loadService(name: string): unknown {
  const file = name.toLowerCase();
  return loadDefinition(`azimuth/${file}/v1/${file}.proto`)[`azimuth.${file}.v1.${name}`];
}

export const metadataService = loadService('Metadata') as Declared<MetadataDefinition>;
export const raftService = loadService('Raft') as Declared<RaftDefinition>;
export const storageService = loadService('Storage') as Declared<StorageDefinition>;
