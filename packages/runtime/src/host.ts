import type { Clock, FileSystem, Network, Process, Random } from '@azimuth/common';
import type { KvEngine } from '@azimuth/kv';
import type { RpcTransport } from '@azimuth/rpc';

/**
 * Everything that a server takes from its machine. Server code has no other source of I/O, time or
 * entropy, so the simulator can run it unchanged. See docs/decisions/0045-one-host.md.
 */
export interface Host {
  readonly clock: Clock;
  readonly random: Random;
  readonly process: Process;
  readonly files: FileSystem;
  readonly kv: KvEngine;
  readonly network: Network;
  readonly rpc: RpcTransport;
}
