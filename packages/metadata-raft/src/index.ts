export { runMetadata } from './main';
export { metadataConfigSchema } from './metadata-config';
export { openSnapshots } from './node-storage';
export { inspectReplica, recoverReplica } from './recover-replica';
export type { GroupEnd } from './recover-replica';
