import type { AttributeChange, VersionAttributes } from '@azimuth/records';

/** A version as its origin region acknowledged it. */
export interface WrittenVersion {
  readonly key: string;
  readonly versionId: string;
  readonly sequence: number;
  readonly etag: string;
}

type Change = Pick<VersionAttributes, 'tags' | 'acl'> & { readonly changed: AttributeChange };

/**
 * The merge rule of regions that all take writes, and copy to each other.
 *
 * 1. A key has the versions that any region wrote. Of those with the id `null`, it has only the one
 *    that was written last.
 * 2. The version that was written last is the current one, by the clock of the region that wrote
 *    it.
 * 3. Tags and ACL are those of the last change.
 * 4. A version that is deleted by its id never returns in that region. The others may keep it.
 */
export class MergeModel {
  /** Everything that was written, by name. */
  readonly #versions = new Map<string, WrittenVersion>();
  readonly #changes = new Map<string, Change>();
  /** Deleted versions, as `region name`. */
  readonly #deletions = new Set<string>();

  write(version: WrittenVersion): void {
    this.#versions.set(nameOf(version), version);
  }

  change(version: WrittenVersion, change: Change): void {
    const last = this.#changes.get(nameOf(version));
    if (last === undefined || isLater(change.changed, last.changed)) {
      this.#changes.set(nameOf(version), change);
    }
  }

  delete(region: string, version: WrittenVersion): void {
    this.#deletions.add(`${region} ${nameOf(version)}`);
  }

  isDeletedIn(region: string, version: WrittenVersion): boolean {
    return this.#deletions.has(`${region} ${nameOf(version)}`);
  }

  /** The versions of a key that every region must have, newest first: nobody deleted them. */
  versionsOf(key: string): readonly WrittenVersion[] {
    return this.#merged(key).filter((version) => !this.#isDeletedAnywhere(version));
  }

  /** True for a version that was deleted in another region, and that this region may still have. */
  mayKeep(region: string, version: WrittenVersion): boolean {
    if (this.isDeletedIn(region, version)) return false;
    if (this.#isDeletedAnywhere(version)) return true;
    // The version that replaced it was deleted before its copy came here.
    const lastNull = this.#merged(version.key).find(({ versionId }) => versionId === 'null');
    return (
      version.versionId === 'null' && lastNull !== undefined && this.#isDeletedAnywhere(lastNull)
    );
  }

  #merged(key: string): readonly WrittenVersion[] {
    const all = [...this.#versions.values()].filter((version) => version.key === key);
    const [lastNull] = all.filter(({ versionId }) => versionId === 'null').sort(newestFirst);
    return all
      .filter((version) => version.versionId !== 'null' || version === lastNull)
      .sort(newestFirst);
  }

  /** The last change of a version; null when nobody changed it. */
  changeOf(version: WrittenVersion): Change | null {
    return this.#changes.get(nameOf(version)) ?? null;
  }

  #isDeletedAnywhere(version: WrittenVersion): boolean {
    return [...this.#deletions].some((deletion) => deletion.endsWith(` ${nameOf(version)}`));
  }
}

/** Returns a unique name for a version. Its id is not enough, because `null` is reused. */
function nameOf({ key, versionId, sequence, etag }: WrittenVersion): string {
  return versionId === 'null' ? `${key}/null/${sequence}/${etag}` : `${key}/${versionId}`;
}

/** Orders versions newest first. Ids break ties between regions. */
export function newestFirst(a: WrittenVersion, b: WrittenVersion): number {
  if (a.sequence !== b.sequence) return b.sequence - a.sequence;
  if (a.versionId === b.versionId) return a.etag > b.etag ? -1 : 1;
  if (a.versionId === 'null') return 1;
  return b.versionId === 'null' || a.versionId < b.versionId ? -1 : 1;
}

function isLater(a: AttributeChange, b: AttributeChange): boolean {
  return a.timeMs === b.timeMs ? a.region > b.region : a.timeMs > b.timeMs;
}
