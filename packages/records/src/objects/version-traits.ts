import type { VersionHead } from './object-records';

/** The fields of an object version that authorization depends on (V-23). */
export type VersionTraits = Pick<VersionHead, 'isDeleteMarker' | 'owner' | 'tags' | 'acl'>;

export function traitsOf({ isDeleteMarker, owner, tags, acl }: VersionTraits): VersionTraits {
  return { isDeleteMarker, owner, tags, acl };
}

/** True when two versions agree in all fields that authorization uses. Null means no version. */
export function haveSameTraits(one: VersionTraits | null, other: VersionTraits | null): boolean {
  if (one === null || other === null) return one === other;
  return (
    one.isDeleteMarker === other.isDeleteMarker &&
    one.owner === other.owner &&
    one.acl === other.acl &&
    areSameTags(one.tags, other.tags)
  );
}

function areSameTags(one: VersionTraits['tags'], other: VersionTraits['tags']): boolean {
  const names = Object.keys(one);
  return (
    names.length === Object.keys(other).length &&
    names.every((name) => Object.hasOwn(other, name) && one[name] === other[name])
  );
}
