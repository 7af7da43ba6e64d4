export { runReplication } from './main';
export { replicationConfigSchema } from './replication-config';
