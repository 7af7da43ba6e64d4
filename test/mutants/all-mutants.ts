import { CLUSTER_MUTANTS } from './cluster-mutants';
import { DATA_PATH_MUTANTS } from './data-path-mutants';
import type { Mutant } from './mutant';
import { RAFT_MUTANTS } from './raft-mutants';
import { STORAGE_MUTANTS } from './storage-mutants';

/** All mutants. Their positions are the numbers of `--from` and `--to`. */
export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...STORAGE_MUTANTS,
  ...DATA_PATH_MUTANTS,
  ...CLUSTER_MUTANTS,
];
