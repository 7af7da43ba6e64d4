/**
 * Extracts the requests and responses of all operations from the service model of S3, for
 * `packages/gateway/test/http/service-model.ts`, which describes the result. botocore has the model
 * in `botocore/data/s3/2006-03-01/service-2.json.gz`.
 *
 * Usage: npm run generate s3-model service-2.json "botocore VERSION"
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';

interface Member {
  readonly shape: string;
  readonly location?: string;
  readonly locationName?: string;
  readonly flattened?: boolean;
}

interface Shape {
  readonly members?: Record<string, Member>;
  readonly required?: readonly string[];
  /** The member that is the whole body. */
  readonly payload?: string;
  /** The item type of a list shape. */
  readonly member?: Member;
  readonly flattened?: boolean;
  readonly enum?: readonly string[];
}

interface ServiceModel {
  readonly operations: Record<
    string,
    {
      readonly http: { method: string; requestUri: string };
      readonly input: Member;
      readonly output?: Member;
    }
  >;
  readonly shapes: Record<string, Shape>;
}

const OUTPUT = resolve(__dirname, '../packages/gateway/test/http/gen/s3-model.json');

const [file, source] = process.argv.slice(2);
if (file === undefined || source === undefined) throw new Error('name the model and its source');
const model = JSON.parse(readFileSync(file, 'utf8')) as ServiceModel;

const enums = new Map<string, readonly string[]>();

/** The name of the enumeration of a value, or of the values in a list; empty when it has none. */
function enumOf({ shape }: Member): string {
  const { member, enum: values } = model.shapes[shape]!;
  if (member !== undefined) return enumOf(member);
  if (values === undefined) return '';
  enums.set(shape, values);
  return shape;
}

/** The content of an element. A flattened list has no element around its items. */
function contentOf(parent: Member): object | string {
  const { members, member: item } = model.shapes[parent.shape]!;
  if (item !== undefined) return { [`${item.locationName ?? 'member'}*`]: contentOf(item) };
  if (members === undefined) return enumOf(parent);
  const children = Object.entries(members).filter(([, { location }]) => location === undefined);
  return Object.fromEntries(
    children.map(([field, child]) => {
      const name = child.locationName ?? field;
      const { member, flattened = child.flattened } = model.shapes[child.shape]!;
      return flattened === true ? [`${name}*`, contentOf(member!)] : [name, contentOf(child)];
    }),
  );
}

/** The member that is the body of a request or a response. */
function bodyOf(message: Member): Member {
  const { members, payload } = model.shapes[message.shape]!;
  return payload === undefined ? message : members![payload]!;
}

const lines = Object.entries(model.operations).map(([name, { http, input, output }]) => {
  const { members = {}, required = [] } = model.shapes[input.shape]!;
  const namesIn = (location: string, fields = Object.keys(members)): string[] =>
    fields
      .map((field) => members[field]!)
      .filter((member) => member.location?.startsWith(location))
      .map(({ locationName }) => locationName!);
  const choices = Object.values(members).filter((each) => each.location && enumOf(each) !== '');
  return JSON.stringify({
    name,
    method: http.method,
    uri: http.requestUri,
    headers: namesIn('header'),
    parameters: namesIn('querystring'),
    required: [...namesIn('header', [...required]), ...namesIn('querystring', [...required])],
    choices: choices.map((each) => [each.locationName, enumOf(each)]),
    root: bodyOf(input).locationName,
    request: contentOf(bodyOf(input)),
    response: output === undefined ? {} : contentOf(bodyOf(output)),
  });
});
const enumLines = [...enums].map((each) => JSON.stringify(each));
writeFileSync(
  OUTPUT,
  `{"source":${JSON.stringify(source)},"operations":[\n${lines.join(',\n')}\n],` +
    `"enums":[\n${enumLines.join(',\n')}\n]}\n`,
);
