/** The fraction of a process's file descriptors that each use may take. Transfers get the rest. */
const SHARES = {
  clientConnections: 3 / 8,
  /** LevelDB's open SSTables. This matches the limit that LevelDB sets itself (`env_posix.cc`). */
  levelTables: 1 / 5,
  idleSegments: 1 / 20,
  /** Share for unauthenticated connections, on each of the three control ports. */
  controlPort: 1 / 64,
  /** Unauthenticated connections of the shard port, to which peers connect in bursts. */
  shardsPort: 1 / 16,
  /** Connections that the main process has accepted, and no worker has taken yet. */
  workerQueue: 1 / 8,
};

/** How many file descriptors one use may hold, in a process that may open `limit`. */
export function descriptorBudget(use: keyof typeof SHARES, limit: number): number {
  return Math.floor(SHARES[use] * limit);
}
