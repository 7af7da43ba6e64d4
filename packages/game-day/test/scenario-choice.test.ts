import { chooseScenarios, missingFlags } from '../src/scenario-choice';
import type { ScenarioNeed } from '../src/scenario';

describe('the choice of scenarios', () => {
  it('finds scenarios and pairs by name, and refuses unknown names', () => {
    const names = ['calm', 'zone-kill+bit-rot'];
    expect(chooseScenarios(names).map(({ name }) => name)).toEqual(names);
    expect(() => chooseScenarios(['earthquake'])).toThrow(/INVALID_ARGUMENT.*earthquake/);
  });

  it.each<[readonly ScenarioNeed[], string]>([
    [[], ''],
    [['links'], '--links'],
    [['storageServers'], '--separate-roles'],
    [['regions'], '--regions 2'],
    [['links', 'delays'], '--links=proxy'],
    [['links', 'faults'], '--links --faults'],
  ])('names the flags that a cluster needs for %j', (needs, flags) => {
    const none = {
      hasLinks: false,
      canDelayLinks: false,
      hasFaults: false,
      hasRegions: false,
      hasStorageServers: false,
    };
    const all = {
      hasLinks: true,
      canDelayLinks: true,
      hasFaults: true,
      hasRegions: true,
      hasStorageServers: true,
    };
    expect(missingFlags({ needs }, none).join(' ')).toBe(flags);
    expect(missingFlags({ needs }, all)).toEqual([]);
  });
});
