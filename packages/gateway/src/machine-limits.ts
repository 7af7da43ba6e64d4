/** The default limits of a gateway, from the resources of its process. Pure. */
import { descriptorBudget } from '@azimuth/common';

const MIB = 1024 * 1024;
/** Cap on the default of `bodyMemoryBytes`: enough for 500 slow 4+2 uploads by one account. */
const BODY_MEMORY_BYTES_MAX = 720 * MIB;
const BODY_MEMORY_BYTES_MIN = 64 * MIB;
const CONNECTIONS_MAX = 4_096;
/** File descriptors reserved for Node itself, listening ports, logs and inter-node connections. */
const BASE_DESCRIPTORS = 128;
/** File descriptors budgeted for the shard files and sockets of one upload or download at 4+2. */
const DESCRIPTORS_OF_TRANSFER = 16;
const TRANSFERS_MIN = 8;
const DOWNLOADS_MIN = 64;

/** The default of `bodyMemoryBytes`: a quarter of the memory that one gateway process may use. */
export function defaultBodyMemoryBytes(memoryBytes: number): number {
  const quarter = Math.floor(memoryBytes / 4 / MIB) * MIB;
  return Math.min(BODY_MEMORY_BYTES_MAX, Math.max(BODY_MEMORY_BYTES_MIN, quarter));
}

/** The default of `connectionsMax`, which leaves most descriptors to transfers and disks. */
export function defaultConnectionsMax(descriptors: number): number {
  return Math.min(CONNECTIONS_MAX, descriptorBudget('clientConnections', descriptors));
}

/**
 * Caps in-flight S3 requests at 5/6 of `connectionsMax`, so that a busy client can still connect
 * for admin calls. Other limits give one account 7/8 of the requests, and one IP address 3/4 of the
 * connections. As 5/6 × 7/8 < 3/4, a client runs out of requests before connections.
 */
export function s3RequestsMax(requestsInFlightMax: number, connectionsMax: number): number {
  return Math.min(requestsInFlightMax, Math.ceil((connectionsMax * 5) / 6));
}

/** Returns how many transfers fit in the file descriptors left by connections and disk caches. */
export function transfersMax(descriptors: number): number {
  const cached =
    descriptorBudget('levelTables', descriptors) + descriptorBudget('idleSegments', descriptors);
  const spare = descriptors - cached - defaultConnectionsMax(descriptors) - BASE_DESCRIPTORS;
  return Math.max(TRANSFERS_MIN, Math.floor(spare / DESCRIPTORS_OF_TRANSFER));
}

/** The limit on concurrent downloads. Each uses up to 384 KiB on top of `bodyMemoryBytes`. */
export function downloadsMax(bodyMemoryBytes: number): number {
  return Math.max(DOWNLOADS_MIN, Math.floor(bodyMemoryBytes / MIB));
}
