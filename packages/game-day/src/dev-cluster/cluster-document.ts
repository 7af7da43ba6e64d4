import { existsSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { isOutOfSpace, StoreError } from '@azimuth/common';

import { isSameProcess } from './process-start';
import type { RootCredentials } from './root-credentials';

/**
 * The content of `DIR/cluster.json`, which describes a running development cluster and its live
 * processes to other programs. Only the owner can read the file, because it has credentials.
 *
 * The launcher (`azimuth dev`) updates the file and removes it when it stops. After a `kill -9` the
 * file remains, so readers must check that the launcher is alive.
 */
export interface ClusterDocument {
  /** True when the cluster can serve: all processes have started, and enough of them still run. */
  readonly ready: boolean;
  readonly launcherPid: number;
  /** The launcher's start time in kernel ticks, to detect PID reuse. Absent when unknown. */
  readonly launcherStart?: number;
  /** The first region's console URL. */
  readonly console?: string | undefined;
  readonly regions: readonly RegionDocument[];
  /** S3 endpoint of the region that takes writes. Absent with one region. */
  readonly activeEndpoint?: string;
}

export interface RegionDocument extends RootCredentials {
  readonly name: string;
  /** The S3 URL of the region's load balancer, which skips dead gateways. */
  readonly endpoint: string;
  /** The load-balanced URL of the web console. */
  readonly console: string;
  /** The load-balanced HTTPS URL; absent without HTTPS. */
  readonly httpsEndpoint?: string;
  /** The endpoint that serves buckets as websites; absent when it is off. */
  readonly websiteEndpoint?: string;
  readonly gateways: readonly { readonly zone: string; readonly url: string }[];
  /** True if the network links between nodes can be cut (`--links`). */
  readonly hasLinks: boolean;
  /** True when the links can be slowed, not only cut. */
  readonly canDelayLinks: boolean;
  readonly hasFaults: boolean;
  /** True if each storage node has its own process, instead of sharing the metadata node's. */
  readonly hasStorageServers: boolean;
  readonly processes: readonly ProcessDocument[];
}

export interface ProcessDocument {
  readonly role: string;
  readonly zone: string;
  readonly pid: number;
  /** Base URL of /metrics, /livez and /readyz. */
  readonly admin: string;
  /** `host:port` where other nodes reach the process; absent for roles that accept no calls. */
  readonly rpc?: string;
  /** The name that selects this process in the `azimuth dev node` command. */
  readonly node: string;
  /** The node's name in `azimuth status`. Nodes that run in the same server may share it. */
  readonly id: string;
  /** The server's data directory, with `config.json` and `log`. */
  readonly data: string;
  readonly state: 'running' | 'frozen';
  /** The nodes inside a process with the role `server`. */
  readonly nodes?: readonly ProcessDocument[];
}

/** The live nodes of a region, whether they have a process of their own or share a server. */
export function liveNodes({
  processes,
}: Pick<RegionDocument, 'processes'>): readonly ProcessDocument[] {
  return processes.flatMap((process) => process.nodes ?? process);
}

/** One entry of `DIR/prometheus-targets.json`, in the file_sd_configs format of Prometheus. */
export interface PrometheusTarget {
  readonly targets: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

export function clusterDocumentPath(directory: string): string {
  return join(directory, 'cluster.json');
}

/** Reads `cluster.json`. @throws StoreError NOT_FOUND when no cluster runs in `directory` */
export function readClusterDocument(directory: string): ClusterDocument {
  const document = readLastDocument(directory);
  const { launcherPid, launcherStart = null } = document;
  if (isSameProcess(launcherPid, launcherStart)) return document;
  throw new StoreError('NOT_FOUND', {
    reason: `the development cluster in ${directory} was killed`,
    hint: `start it again with \`azimuth dev --data ${directory}\``,
  });
}

/** Reads `cluster.json`, even if the cluster no longer runs. @throws StoreError NOT_FOUND */
export function readLastDocument(directory: string): ClusterDocument {
  const path = clusterDocumentPath(directory);
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as ClusterDocument;
  } catch (error) {
    const reason = `${directory} has no server, and no development cluster runs in it`;
    throw new StoreError('NOT_FOUND', { reason, hint: startHint(directory) }, error);
  }
}

/** What to do when no cluster runs in `directory`. */
export function startHint(directory: string): string {
  return `name the directory of a server with --data, or run \`azimuth dev --data ${directory}\``;
}

export function writeJsonAtomically(path: string, value: unknown, mode: number): void {
  writeAtomically(path, asJson(value), mode);
}

/** Replaces a file atomically. Skips unchanged content, so that it succeeds on a full disk. */
export function writeAtomically(path: string, content: string | Buffer, mode: number): void {
  if (isContentOf(path, content)) return;
  const temporary = `${path}.${process.pid}.tmp`;
  try {
    writeFileSync(temporary, content, { mode });
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
}

/**
 * Writes JSON with {@link writeJsonAtomically}. On a full disk it overwrites the existing file in
 * place instead. A crash can then leave a partly written file, so use this only for files that
 * every startup writes again.
 */
export function rewriteJson(path: string, value: unknown, mode: number): void {
  try {
    writeJsonAtomically(path, value, mode);
  } catch (error) {
    if (!isOutOfSpace(error) || !existsSync(path)) throw error;
    writeFileSync(path, asJson(value), { flag: 'r+' });
    truncateSync(path, Buffer.byteLength(asJson(value)));
  }
}

function isContentOf(path: string, content: string | Buffer): boolean {
  try {
    return readFileSync(path).equals(Buffer.from(content));
  } catch {
    return false;
  }
}

function asJson(value: unknown): string {
  return `${JSON.stringify(value, null, 2)}\n`;
}
