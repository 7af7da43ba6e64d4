import { isDeepStrictEqual } from 'node:util';

import { hasCode, StoreError } from '@azimuth/common';
import type { SnapshotManifest } from '@azimuth/records';

import type { InstallSnapshot, NodeId, Term } from '../core/message';
import type { RaftNode } from '../core/raft-node';
import { IncomingSnapshot } from '../snapshot/incoming-snapshot';
import type { SnapshotStore } from '../snapshot/snapshot-store';
import type { SnapshotResponse, SnapshotPiece, SnapshotRequest } from '../transport/transport';
import type { GroupHost } from './group-host';
import type { GroupParts, GroupSnapshots, SnapshotOwner } from './group-snapshots';
import type { SnapshotPin } from './state-machine';

const REFUSED: SnapshotResponse = { state: 'refused', wanted: null };
const DONE: SnapshotResponse = { state: 'done', wanted: null };

/** Sends a Raft group's snapshots to followers, and receives the leader's (paper, section 7). */
export class SnapshotExchange {
  readonly #group: SnapshotOwner;
  readonly #host: GroupHost;
  readonly #node: RaftNode;
  readonly #store: SnapshotStore;
  readonly #snapshots: GroupSnapshots;
  /** The snapshot of each interrupted transfer, kept pinned so that the next attempt can resume. */
  readonly #broken = new Map<NodeId, SnapshotPin>();
  /** The followers that are being sent a snapshot, with the Raft term of each transfer. */
  readonly #sending = new Map<NodeId, Term>();
  #incoming: IncomingSnapshot | null = null;
  #isReceiving = false;

  constructor(group: SnapshotOwner, { host, node, store }: GroupParts, snapshots: GroupSnapshots) {
    this.#group = group;
    this.#host = host;
    this.#node = node;
    this.#store = store;
    this.#snapshots = snapshots;
  }

  /** Gives up the transfers that cannot be resumed any more. */
  tick(): void {
    const node = this.#node;
    for (const [to, pin] of this.#broken) {
      if (node.role === 'leader' && node.termOf(pin.manifest.index) !== null) continue;
      this.#broken.delete(to);
      pin.release();
    }
    const { receivers } = this.#snapshots;
    for (const to of receivers) {
      if (!this.#sending.has(to) && !this.#broken.has(to)) receivers.delete(to);
    }
    const isOvertaken =
      (this.#incoming?.manifest.index ?? Infinity) <= node.logEnds().committed.index;
    if (isOvertaken && !this.#isReceiving) this.#setIncoming(null);
  }

  /** Brings a follower up to date that needs entries which are compacted away. */
  send({ to, term, lastIncludedIndex }: InstallSnapshot): void {
    // A transfer to this follower is already running, and will report its outcome to Raft.
    if (this.#sending.get(to) === term) return;
    const pin = this.#broken.get(to) ?? this.#snapshots.pinNewest();
    this.#broken.delete(to);
    if (pin === null || pin.manifest.index < lastIncludedIndex) {
      pin?.release();
      this.#node.reportSnapshot(to, false);
      return;
    }
    this.#sending.set(to, term);
    this.#snapshots.receivers.add(to);
    this.#sendAndReport(to, term, pin).catch((error: unknown) => this.#host.fail(error));
  }

  async #sendAndReport(to: NodeId, term: Term, pin: SnapshotPin): Promise<void> {
    const fields = { group: this.#group.name, to, index: pin.manifest.index };
    let isDone = false;
    let isResumable = true;
    try {
      isDone = await this.#transfer(to, term, pin);
      if (isDone) this.#host.logger.info(fields, 'sent a snapshot to a follower');
    } catch (error) {
      this.#host.logger.warn({ ...fields, error }, 'cannot send a snapshot; will retry');
      if (hasCode(error, 'CHECKSUM_MISMATCH', 'STATE_CORRUPT')) {
        const file = pin.manifest.files.find(({ id }) => id === error.detail['id']);
        isResumable = file !== undefined && (await this.#snapshots.verifyFile(file));
      }
    }
    const isCurrent = this.#sending.get(to) === term;
    if (isCurrent) this.#sending.delete(to);
    if (isCurrent && !isDone && isResumable) this.#broken.set(to, pin);
    else pin.release();
    if (this.#group.isClosed || this.#node.term !== term) return;
    this.#node.reportSnapshot(to, isDone);
    this.#host.wake();
  }

  /** Sends a snapshot chunk by chunk. False if the follower refuses or leadership is lost. */
  async #transfer(to: NodeId, term: Term, pin: SnapshotPin): Promise<boolean> {
    const node = this.#node;
    const head = { group: this.#group.name, from: node.id, term, index: pin.manifest.index };
    let manifest: SnapshotManifest | null = pin.manifest;
    let piece: SnapshotPiece | null = null;
    while (!this.#group.isClosed && node.role === 'leader' && node.term === term) {
      const { state, wanted } = await this.#host.sendSnapshot(to, { ...head, manifest, piece });
      if (state !== 'receiving') return state === 'done';
      manifest = null;
      piece = wanted && { ...wanted, data: await pin.read(wanted.fileId, wanted.offset) };
    }
    return false;
  }

  /**
   * Handles one step of a snapshot transfer from the leader.
   * @throws StoreError CHECKSUM_MISMATCH, DISK_FULL, DISK_FENCED, UNAVAILABLE
   */
  async receive(request: SnapshotRequest): Promise<SnapshotResponse> {
    if (this.#isReceiving || request.term < this.#node.term) return REFUSED;
    this.#isReceiving = true;
    try {
      return await this.#receive(request);
    } catch (error) {
      if (hasCode(error, 'DISK_FENCED')) this.#host.fail(error);
      throw error;
    } finally {
      this.#isReceiving = false;
    }
  }

  async #receive(request: SnapshotRequest): Promise<SnapshotResponse> {
    const { manifest, index, piece } = request;
    if (manifest !== null && index <= this.#node.status().commitIndex) {
      return this.#handOver(request, manifest);
    }
    if (manifest !== null && !isDeepStrictEqual(manifest, this.#incoming?.manifest)) {
      await this.#begin(manifest);
    }
    const incoming = this.#incoming;
    if (incoming?.manifest.index !== index) return REFUSED;
    this.#requireSpace(0);
    this.#snapshots.counts.receivedBytes += piece?.data.length ?? 0;
    const wanted = await incoming.step(piece);
    if (!incoming.isComplete) return { state: 'receiving', wanted };
    // Drop the received snapshot if our log has caught up with it. We may take our own snapshot at
    // the same index, and one manifest would overwrite the other.
    if (index > this.#node.status().commitIndex) await this.#store.publish(incoming.manifest);
    this.#setIncoming(null);
    return this.#handOver(request, incoming.manifest);
  }

  async #begin(manifest: SnapshotManifest): Promise<void> {
    this.#setIncoming(new IncomingSnapshot(this.#store, manifest));
    try {
      // Free the unused files of earlier transfers. Index 0 keeps every complete snapshot.
      await this.#store.sweep(0);
      this.#requireSpace(await this.#store.missingBytes(manifest));
    } catch (error) {
      this.#setIncoming(null);
      throw error;
    }
  }

  #requireSpace(sizeBytes: number): void {
    if (!this.#host.hasSpaceFor(sizeBytes)) throw new StoreError('DISK_FULL', { sizeBytes });
  }

  #setIncoming(incoming: IncomingSnapshot | null): void {
    this.#incoming?.release();
    this.#incoming = incoming;
  }

  #handOver({ from, term }: SnapshotRequest, manifest: SnapshotManifest): SnapshotResponse {
    if (this.#group.isClosed)
      throw new StoreError('UNAVAILABLE', { reason: 'the group is closing' });
    this.#node.step({
      type: 'InstallSnapshot',
      from,
      to: this.#node.id,
      term,
      lastIncludedIndex: manifest.index,
      lastIncludedTerm: manifest.term,
      configuration: manifest.configuration,
    });
    this.#host.wake();
    return DONE;
  }
}
