/** Moves buckets in from another store. See docs/operations/import.md. */
import { reads, writes } from '../operation';
import { addKeys, FINISH, finishImport, KEY_LIST, VERIFY, verifyImport } from './finish-import';
import { importStatus } from './import-status';
import { planImport, START, startImport } from './start-import';
import { STATED_SOURCE } from './stated-source';

export const IMPORT_OPERATIONS = {
  /** Dry run of an import. It needs write permission, since it contacts a caller-chosen URL. */
  PlanImport: writes(STATED_SOURCE, planImport),
  StartImport: writes(START, startImport),
  GetImportStatus: reads({}, importStatus),
  AddImportKeys: writes(KEY_LIST, addKeys),
  VerifyImport: writes(VERIFY, verifyImport),
  FinishImport: writes(FINISH, finishImport),
};
