/** Operations that follow a recovery or a restore. See docs/operations/recovery.md. */
import { Documents } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import { ImportDocuments, SOURCE } from '@azimuth/jobs';
import { RECOVERY } from '@azimuth/records';
import { isDeletionHeld } from '@azimuth/runtime';

import { flag, reads, writes } from '../operation';
import { findLostBlobs } from './lost-blobs';

export const RECOVERY_OPERATIONS = {
  /** Says what the latest recovery or restore has lost. Null when there was none. */
  ReportRecovery: reads({}, async (call) => {
    const recovery = await new Documents(call, RECOVERY).read('last');
    if (recovery === null) return null;
    const blobs = await findLostBlobs(call, recovery);
    return { ...recovery, isDeletionHeld: isDeletionHeld(call.view), blobs };
  }),
  /** Resumes shard deletion after a disaster recovery, including shards whose metadata was lost. */
  FinishRecovery: writes({ resumeImport: flag }, async (call, { resumeImport }) => {
    const wasHeld = isDeletionHeld(call.view);
    const source = await new ImportDocuments(call).sources.read(SOURCE);
    // `wasHeld` means that the metadata was just recovered, so it may be old and show a finished
    // import from another S3 store as still running. Resuming that import would delete our copies
    // of the objects since deleted from that store.
    if (wasHeld && source !== null && !resumeImport)
      throw new StoreError('PRECONDITION_FAILED', {
        reason: `the metadata has an import from ${source.endpoint}, which would go on`,
        hint: 'if it had ended, run `azimuth import finish --force` first; else pass --resume-import',
      });
    await new Documents(call, RECOVERY).update('hold', () => null);
    return { wasHeld };
  }),
};
