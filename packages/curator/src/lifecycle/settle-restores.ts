import { mapLimited } from '@azimuth/common';

import { forEachIndexGroup } from '../curator-context';
import type { CuratorContext } from '../curator-context';

const PAGE_VERSIONS = 500;
const COMMANDS_IN_PARALLEL = 32;
/** Avoids a busy loop when a RestoreObject is due by our clock, but not by the index group's. */
const PAGE_PAUSE_MS = 50;

/** Completes archive restores whose delay has passed, and expires restored copies (S-8). */
export async function settleRestores(context: CuratorContext): Promise<void> {
  const { metadata, clock, signal } = context;
  await forEachIndexGroup(context, async (group) => {
    const query = { nowMs: context.leaderNowMs(), limit: PAGE_VERSIONS };
    for (;;) {
      const due = await metadata.queryIndex(group, 'ListDueRestores', query, { signal });
      if (due.length === 0) break;
      await mapLimited(due, COMMANDS_IN_PARALLEL, (version) =>
        metadata.index(group, 'SettleRestore', version, { signal }),
      );
      await clock.sleep(PAGE_PAUSE_MS, signal);
    }
  });
}
