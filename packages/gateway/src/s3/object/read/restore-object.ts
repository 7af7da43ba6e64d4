import { hasCode } from '@azimuth/common';
import { refuseChangeOverQuota, requireVersion, writeDecided } from '@azimuth/objects';
import { RESTORE_DAYS_MAX, RESTORE_TIERS } from '@azimuth/records';
import type { Restore, VersionHead } from '@azimuth/records';
import {
  childrenNamed,
  childText,
  dayMsOf,
  INTELLIGENT_TIERING,
  invalidArgument,
  isArchived,
  malformedXml,
  restoreSecondsOf,
  S3Error,
  storageClassOf,
  versionIdOf,
} from '@azimuth/s3-protocol';

import { requireObject } from '../../bucket-access';
import {
  ANY_TEXT,
  elements,
  INTEGER,
  parseDocument,
  required,
  text,
  unimplemented,
} from '../../configuration/element-shape';
import type { Operation } from '../../operation';
import { readDocument } from '../../request-document';

const DOCUMENT_BYTES_MAX = 16 * 1024;
const TIER = text(new RegExp(`^(?:${RESTORE_TIERS.join('|')})$`));
const SELECT = unimplemented('A restore cannot run a query, or write to another location.');
const SHAPE = elements({
  Days: INTEGER,
  GlacierJobParameters: elements({ Tier: required(TIER) }),
  Tier: TIER,
  Description: ANY_TEXT,
  Type: SELECT,
  SelectParameters: SELECT,
  OutputLocation: SELECT,
});

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_RestoreObject.html */
export const restoreObject: Operation = {
  name: 'RestoreObject',
  documentBytesMax: DOCUMENT_BYTES_MAX,

  async handle(request, context) {
    const versionId = versionIdOf(request.query);
    const location = await requireObject(request, context);
    const document = await readDocument(request, DOCUMENT_BYTES_MAX, 'optional');
    await refuseChangeOverQuota(location.bucket, 'cleanup', context);
    const { decision, signal } = request;
    const { settings } = context.view.map();
    const restore = async (): Promise<{ readonly isReady: boolean }> => {
      const { head } = await requireVersion(location, { versionId }, request, context);
      requireArchived(head);
      const { days, tier } = parseRestoreRequest(document, head);
      const delayMs = 1_000 * restoreSecondsOf(settings, storageClassOf(head), tier);
      const version = {
        ...location.address,
        ...decision.condition,
        versionId,
        sequence: head.sequence,
      };
      const args = { ...version, tier, delayMs, days, dayMs: dayMsOf(settings) };
      return context.metadata.index(location.group, 'RestoreVersion', args, { signal });
    };
    try {
      const target = { versionId, needs: 'nothing' } as const;
      const { isReady } = await writeDecided(location, target, request, context, restore);
      return { status: isReady ? 200 : 202 };
    } catch (error) {
      throw hasCode(error, 'ALREADY_EXISTS') ? new S3Error('RestoreAlreadyInProgress') : error;
    }
  },
};

function requireArchived(head: VersionHead): void {
  if (isArchived(head)) return;
  const { storageClass } = head;
  if (storageClass === INTELLIGENT_TIERING) throw new S3Error('ObjectAlreadyInActiveTierError');
  const message = "Restore is not allowed for the object's current storage class";
  throw new S3Error('InvalidObjectState', { StorageClass: storageClass }, { message });
}

/** Parses and validates the tier and days of a RestoreObject request (S-6, S-7). */
function parseRestoreRequest(
  document: Buffer,
  head: VersionHead,
): Pick<Restore, 'tier'> & { readonly days: number } {
  if (document.byteLength === 0) throw new S3Error('MissingRequestBodyError');
  const root = parseDocument(document, 'RestoreRequest', SHAPE);
  const [parameters = root] = childrenNamed(root, 'GlacierJobParameters');
  const tier = (childText(parameters, 'Tier') ?? 'Standard') as Restore['tier'];
  // `Tier` may appear at the root and in `GlacierJobParameters`. Both must agree.
  if ((childText(root, 'Tier') ?? tier) !== tier) throw malformedXml();
  if (tier === 'Expedited' && storageClassOf(head) === 'DEEP_ARCHIVE')
    throw new S3Error('GlacierExpeditedRetrievalNotAvailable');
  const days = childText(root, 'Days');
  if (head.storageClass === INTELLIGENT_TIERING) {
    // `days` is a placeholder: the restore is permanent while the object stays in this class.
    if (days === null) return { tier, days: 1 };
    throw invalidArgument(
      'Days cannot be specified for objects in INTELLIGENT_TIERING',
      'Days',
      days,
    );
  }
  if (days === null) throw malformedXml();
  if (Number(days) >= 1 && Number(days) <= RESTORE_DAYS_MAX) return { tier, days: Number(days) };
  throw invalidArgument(`Days must be between 1 and ${RESTORE_DAYS_MAX}`, 'Days', days);
}
