/**
 * Writes the README and the values schema of the Helm chart from its values.yaml. A key with a
 * comment is a value. A key without one is a group of values.
 *
 * Usage: npm run generate chart
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { parseDocument } from 'yaml';
import type { Node, Scalar, YAMLMap } from 'yaml';

export const CHART = join(__dirname, '../deploy/helm/azimuth');

const SIZE = { pattern: '^[1-9][0-9]*[MGTP]i$' };
const COUNT = { type: 'integer', minimum: 1 };
const ZONE = closedObject({
  name: { type: 'string', pattern: '^[a-z0-9]([a-z0-9-]{0,29}[a-z0-9])?$' },
  replicas: COUNT,
  nodeSelector: { type: 'object', additionalProperties: { type: 'string' } },
  storageClassName: { type: 'string' },
});

/** JSON Schema constraints on chart values that cannot be inferred from their defaults. */
const RULES: Readonly<Record<string, object>> = {
  zones: { minItems: 1, items: { ...ZONE, required: ['name', 'replicas'] } },
  region: { pattern: '^[a-z0-9-]{1,32}$' },
  profile: { pattern: '^([1-9]|1[0-6])\\+([1-9]|1[0-6])$' },
  'image.tag': { type: ['string', 'integer'] },
  'image.pullPolicy': { enum: ['Always', 'IfNotPresent', 'Never'] },
  'disks.size': SIZE,
  'metadata.size': SIZE,
  'service.type': { enum: ['ClusterIP', 'NodePort', 'LoadBalancer'] },
  'service.ipFamilyPolicy': { enum: ['SingleStack', 'PreferDualStack', 'RequireDualStack'] },
};

const INTRODUCTION = `# The Helm chart of Azimuth

[Install](../../../docs/operations/kubernetes/install.md) explains the first steps. \`ci/\` has examples.
This page is generated from \`values.yaml\`.

| value | default | meaning |
| --- | --- | --- |
`;

/** The generated files by name. */
export function chartFiles(): Readonly<Record<string, string>> {
  const values = parseDocument(readFileSync(join(CHART, 'values.yaml'), 'utf8'));
  const rows: string[] = [];
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    ...describeGroup(values.contents as Group, '', rows),
  };
  return {
    'README.md': `${INTRODUCTION}${rows.join('\n')}\n`,
    'values.schema.json': `${JSON.stringify(schema, null, 2)}\n`,
  };
}

type Group = YAMLMap<Scalar<string>, Node>;

/** Returns the schema of a group, and adds its values to `rows`. */
function describeGroup(group: Group, prefix: string, rows: string[]): object {
  const properties = group.items.map(({ key, value }, index): [string, object] => {
    const path = prefix + key.value;
    // The parser gives the comment of a first key to its group.
    const description = (key.commentBefore ?? (index === 0 ? group.commentBefore : null))?.trim();
    if (description === undefined)
      return [key.value, describeGroup(value as Group, `${path}.`, rows)];
    const example: unknown = value!.toJSON();
    rows.push(`| \`${path}\` | \`${JSON.stringify(example)}\` | ${description} |`);
    const type = Array.isArray(example) ? 'array' : typeof example;
    return [key.value, { description, ...(type === 'number' ? COUNT : { type }), ...RULES[path] }];
  });
  return closedObject(Object.fromEntries(properties));
}

function closedObject(properties: object): object {
  return { type: 'object', additionalProperties: false, properties };
}

if (require.main === module) {
  for (const [name, text] of Object.entries(chartFiles())) writeFileSync(join(CHART, name), text);
}
