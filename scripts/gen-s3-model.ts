/**
 * Extracts the requests of all operations from the service model of S3, for
 * `packages/gateway/test/http/service-model.test.ts`. botocore has the model in
 * `botocore/data/s3/2006-03-01/service-2.json.gz`.
 *
 * Usage: tsx scripts/gen-s3-model.ts service-2.json "botocore VERSION"
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';

interface Structure {
  readonly members: Record<string, { readonly location?: string; readonly locationName: string }>;
  readonly required?: readonly string[];
}

interface ServiceModel {
  readonly operations: Record<
    string,
    { readonly http: { method: string; requestUri: string }; readonly input: { shape: string } }
  >;
  readonly shapes: Record<string, Structure>;
}

const OUTPUT = resolve(__dirname, '../packages/gateway/test/http/gen/s3-model.json');

const [file, source] = process.argv.slice(2);
if (file === undefined || source === undefined) throw new Error('name the model and its source');
const model = JSON.parse(readFileSync(file, 'utf8')) as ServiceModel;

const lines = Object.entries(model.operations).map(([name, { http, input }]) => {
  const { members, required = [] } = model.shapes[input.shape]!;
  const namesIn = (location: string, fields = Object.keys(members)): string[] =>
    fields
      .map((field) => members[field]!)
      .filter((member) => member.location?.startsWith(location))
      .map(({ locationName }) => locationName);
  return JSON.stringify({
    name,
    method: http.method,
    uri: http.requestUri,
    headers: namesIn('header'),
    parameters: namesIn('querystring'),
    required: [...namesIn('header', [...required]), ...namesIn('querystring', [...required])],
  });
});
writeFileSync(
  OUTPUT,
  `{"source":${JSON.stringify(source)},"operations":[\n${lines.join(',\n')}\n]}\n`,
);
