import {
  groupsOfSplit,
  INDEX_GROUPS_MAX,
  INDEX_SLOT_COUNT,
  indexGroupOfSlot,
  splitsBetween,
} from '../src/index-groups';

it('moves half of the slots of the parent to the child in each split, and no others', () => {
  const slots = Array.from({ length: INDEX_SLOT_COUNT }, (_, slot) => slot);
  for (const split of splitsBetween(1, INDEX_GROUPS_MAX)) {
    const { parent, child } = groupsOfSplit(split);
    const ofParent = slots.filter((slot) => indexGroupOfSlot(slot, split - 1) === parent);
    const moved = slots.filter(
      (slot) => indexGroupOfSlot(slot, split) !== indexGroupOfSlot(slot, split - 1),
    );
    expect(moved).toEqual(ofParent.filter((_, at) => at % 2 === 1));
    expect(new Set(moved.map((slot) => indexGroupOfSlot(slot, split)))).toEqual(new Set([child]));
  }
});
