import { measureUsage } from '@azimuth/cluster-client';
import { isTooFullToConvert } from '@azimuth/placement';

import type { CuratorContext } from '../curator-context';

/** Usage change, as a fraction of disk capacity, that triggers a report to all gateways. */
const CHANGE_MIN = 0.01;

interface UsageContext {
  readonly view: Pick<CuratorContext['view'], 'map'>;
  readonly metadata: Pick<CuratorContext['metadata'], 'root'>;
  readonly control: Pick<CuratorContext['control'], 'usageOf'>;
  readonly signal: AbortSignal;
}

/** Records the bytes used per disk and placement group in the cluster map, to guide placement. */
export async function reportUsage({
  view,
  control,
  metadata,
  signal,
}: UsageContext): Promise<void> {
  const map = view.map();
  const { slotBytes, diskBytes } = await measureUsage(map, (node, diskId) =>
    control.usageOf(node, diskId, signal).catch(() => null),
  );
  const measured = { ...map, usage: { slotBytes, diskBytes } };
  const hasChanged = [...map.disks.values()].some(({ diskId, capacityBytes }) => {
    if (isTooFullToConvert(map, diskId) && !isTooFullToConvert(measured, diskId)) return true;
    const changeBytes = (diskBytes.get(diskId) ?? 0) - (map.usage?.diskBytes.get(diskId) ?? 0);
    return Math.abs(changeBytes) > CHANGE_MIN * capacityBytes;
  });
  if (!hasChanged) return;
  const report = { slotBytes: [...slotBytes], diskBytes: [...diskBytes] };
  await metadata.root('ReportUsage', report, { signal });
}
