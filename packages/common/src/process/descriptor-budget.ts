/** The fraction of a process's file descriptors for each use. The rest is for object data I/O. */
const SHARES = {
  clientConnections: 3 / 8,
  /** Fraction of file descriptors for SSTables. LevelDB itself sets this limit (`env_posix.cc`). */
  levelTables: 1 / 5,
  idleSegments: 1 / 20,
  /** Fraction of file descriptors for unauthenticated connections, per control-plane port. */
  controlPort: 1 / 64,
  /** Fraction of file descriptors for unauthenticated connections to a storage node's data port. */
  shardsPort: 1 / 16,
  /** Share for connections that are accepted but not yet handed to a worker process. */
  workerQueue: 1 / 8,
};

/** Returns how many of a process's `limit` file descriptors are allotted to one purpose. */
export function descriptorBudget(use: keyof typeof SHARES, limit: number): number {
  return Math.floor(SHARES[use] * limit);
}
