/** What follows a recovery or a restore. See docs/operations/recovery.md. */
import { Documents } from '@azimuth/clients';
import { isDeletionHeld } from '@azimuth/jobs';
import { RECOVERY } from '@azimuth/records';

import { reads, writes } from '../operation';
import { findLostBlobs } from './lost-blobs';

export const RECOVERY_OPERATIONS = {
  /** Says what the latest recovery or restore has lost. Null when there was none. */
  ReportRecovery: reads({}, async (call) => {
    const recovery = await new Documents(call, RECOVERY).read('last');
    if (recovery === null) return null;
    const blobs = await findLostBlobs(call, recovery);
    return { ...recovery, isDeletionHeld: isDeletionHeld(call.view), blobs };
  }),
  /** Ends the hold on deletions. The shards that only the lost history knew then become orphans. */
  FinishRecovery: writes({}, async (call) => {
    const wasHeld = isDeletionHeld(call.view);
    await new Documents(call, RECOVERY).update('hold', () => null);
    return { wasHeld };
  }),
};
