import { STUCK_MOVES_MAX } from '@azimuth/records';
import type { StuckMove } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';

/** Reports the progress of repair to the root Raft group when it has changed. */
export class ProgressReporter {
  #last = '';

  async report(context: CuratorContext, stuckMoves: readonly StuckMove[] = []): Promise<void> {
    const { progress, metadata, metrics, clock, holder, signal } = context;
    if (!progress.isKnown) return;
    const report = {
      ...progress.report(holder, clock.monotonicMs()),
      ...(stuckMoves.length > 0 && { stuckMoves: stuckMoves.slice(0, STUCK_MOVES_MAX) }),
    };
    metrics.repairShardsToDo.set(report.shardsToDo);
    metrics.repairBytesToDo.set(report.bytesToDo);
    metrics.groupsUnverified.set(report.groupsUnverified);
    metrics.blobsAtRisk.reset();
    report.blobsAtRisk.forEach((blobs, lossesLeft) => {
      metrics.blobsAtRisk.set({ losses_left: String(lossesLeft) }, blobs);
    });
    const text = JSON.stringify(report);
    if (text === this.#last) return;
    await metadata.root('ReportRepair', { report }, { signal });
    this.#last = text;
  }
}
