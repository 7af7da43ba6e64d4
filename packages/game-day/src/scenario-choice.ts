import { invalidArgument, required } from '@azimuth/common';

import type { RegionDocument } from './dev-cluster/cluster-document';
import type { Scenario, ScenarioNeed } from './scenario';
import { pairOf, PAIRS, SCENARIOS } from './scenarios';

/** The `azimuth dev` flag that satisfies each scenario requirement. */
const STARTED_WITH: Readonly<Record<ScenarioNeed, string>> = {
  links: '--links',
  delays: '--links=proxy',
  faults: '--faults',
  regions: '--regions 2',
  storageServers: '--separate-roles',
};

type Abilities = Pick<
  RegionDocument,
  'hasLinks' | 'canDelayLinks' | 'hasFaults' | 'hasStorageServers'
> & {
  readonly hasRegions: boolean;
};

/** The names of all scenarios, including those that combine two faults. */
export function scenarioNames(): readonly string[] {
  return chooseScenarios(null).map(({ name }) => name);
}

/** Selects scenarios by name; null selects all. @throws StoreError INVALID_ARGUMENT if unknown */
export function chooseScenarios(names: readonly string[] | null): readonly Scenario[] {
  const byName = new Map(SCENARIOS.map((scenario) => [scenario.name, scenario]));
  const find = (name: string): Scenario => required(byName.get(name), name);
  const pairs = PAIRS.map(({ first, second, keepsService }) =>
    pairOf(find(first), find(second), keepsService),
  );
  return pickScenarios([...SCENARIOS, ...pairs], names);
}

/** Selects scenarios by name; null selects all. @throws StoreError INVALID_ARGUMENT if unknown */
export function pickScenarios<Cluster>(
  every: readonly Scenario<Cluster>[],
  names: readonly string[] | null,
): readonly Scenario<Cluster>[] {
  if (names === null) return every;
  return names.map((name) => {
    const found = every.find((each) => each.name === name);
    if (found !== undefined) return found;
    const known = every.map((each) => each.name).join(', ');
    throw invalidArgument(`there is no scenario ${name}`, `choose from ${known}`);
  });
}

/** The flags of `azimuth dev` that the cluster lacks for this scenario; empty when it can run. */
export function missingFlags(
  { needs }: Pick<Scenario, 'needs'>,
  { hasLinks, canDelayLinks, hasFaults, hasRegions, hasStorageServers }: Abilities,
): readonly string[] {
  const has = {
    links: hasLinks,
    delays: canDelayLinks,
    faults: hasFaults,
    regions: hasRegions,
    storageServers: hasStorageServers,
  };
  const flags = needs.filter((need) => !has[need]).map((need) => STARTED_WITH[need]);
  return flags.includes(STARTED_WITH.delays)
    ? flags.filter((flag) => flag !== STARTED_WITH.links)
    : flags;
}
