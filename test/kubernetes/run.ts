/** `npm run suite kubernetes` takes a Helm release through its life on a real Kubernetes. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { containsName, namedChoices } from '../options/named-choices';
import { createNamespace, createVolumes } from './fixtures';
import { IS_OWN_CLUSTER, kubectl, NAMESPACE, Release, script } from './release';
import { STEPS } from './steps';
import type { Step } from './steps';

const HELP = `npm run suite kubernetes -- [options]

With KUBECONFIG, it uses that cluster, and drains one of its nodes. The nodes need the zone labels
zone-a, zone-b and zone-c; see test/kubernetes/kind.yaml. Without KUBECONFIG, it builds a cluster
on this machine, which needs root, Debian, Go and gcc.

  --image NAME:TAG   an image that the nodes have; needed with KUBECONFIG
  --older-chart DIR, --older-image NAME:TAG
                     install this earlier release, which the next step upgrades under load
  --steps LIST       after the installation, run only the steps with these words in their names
  --values JSON      more values of the chart, such as {"metadata":{"separate":true}}
  --report FILE      default docs/kubernetes-report.md
  --keep             leave the release and the cluster running
`;
const ROOT = join(__dirname, '../..');
const NODE_VERSION = '26.15.0';

const { values } = parseArgs({
  options: {
    help: { type: 'boolean', default: false },
    image: { type: 'string' },
    'older-chart': { type: 'string' },
    'older-image': { type: 'string' },
    steps: { type: 'string' },
    values: { type: 'string', default: '{}' },
    report: { type: 'string', default: join(ROOT, 'docs/kubernetes-report.md') },
    keep: { type: 'boolean', default: false },
  },
});

async function startCluster(): Promise<void> {
  console.log('building Kubernetes and the image; the first run takes some 20 minutes');
  await script('build.sh');
  if (values.image === undefined) {
    await script('image.sh', 'base', NODE_VERSION);
    await script('image.sh', 'build', 'azimuth:test', ROOT);
  }
  await script('up.sh');
  await createVolumes();
}

/** Returns the rows of the report. Stops at the first failure. */
async function runSteps(steps: readonly Step[], release: Release): Promise<string[]> {
  const rows: string[] = [];
  for (const step of steps) {
    const startMs = performance.now();
    const outcome =
      step.needsOwnCluster === true && !IS_OWN_CLUSTER
        ? 'skipped | needs the cluster that the test builds'
        : await step.run(release).then(
            (seen) => `passed | ${seen}`,
            (error: unknown) => {
              process.exitCode = 1;
              return `**FAILED** | ${String(error).replaceAll('\n', '<br>')}`;
            },
          );
    rows.push(
      `| ${step.name} | ${((performance.now() - startMs) / 1000).toFixed(0)} | ${outcome} |`,
    );
    console.log(rows.at(-1));
    if (process.exitCode === 1) break;
  }
  return rows;
}

async function main(): Promise<void> {
  const chosen =
    values.steps?.split(',').flatMap((word) => namedChoices('steps', word, STEPS, containsName)) ??
    STEPS;
  const release = new Release(
    values.image ?? 'localhost/azimuth:test',
    JSON.parse(values.values) as object,
  );
  const { 'older-chart': chart, 'older-image': image } = values;
  if (chart !== undefined && image !== undefined) release.older = { chart, image };
  else if (chart !== image) throw new Error('--older-chart and --older-image need each other');
  if (IS_OWN_CLUSTER) await startCluster();
  await createNamespace(release.image);
  try {
    const version = await kubectl(
      'get nodes -o jsonpath={.items[0].status.nodeInfo.kubeletVersion}',
    );
    const rows = await runSteps(
      STEPS.filter((step, index) => index === 0 || chosen.includes(step)),
      release,
    );
    const lines = [
      '# Azimuth on Kubernetes: the last test\n',
      `\`npm run suite kubernetes\` on ${new Date().toISOString().slice(0, 10)}, Kubernetes ${version}, ${(process.uptime() / 60).toFixed(0)} minutes.`,
      'The client is a pod in zone-a. It uses the Service over HTTPS, pauses 0.15 s between requests, and tries each three times.\n',
      '| step | seconds | result | seen |\n| --- | --: | --- | --- |',
    ];
    writeFileSync(values.report, `${[...lines, ...rows].join('\n')}\n`);
  } finally {
    if (!values.keep)
      await (IS_OWN_CLUSTER ? script('down.sh') : kubectl(`delete namespace ${NAMESPACE}`));
  }
}

if (values.help || (!IS_OWN_CLUSTER && values.image === undefined)) {
  console.log(HELP);
  process.exitCode = values.help ? 0 : 1;
} else {
  void main();
}
