import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import {
  environmentName,
  NODE_CONFIG_SHAPE,
  parseConfig,
  portSchema,
  secretSchema,
  systemFiles,
} from '@azimuth/common';
import { z } from 'zod';

const schema = z.object({ httpPort: portSchema, secretKey: z.string().min(8) });

describe('parseConfig', () => {
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-config-'));
  const file = join(directory, 'node.json');
  writeFileSync(file, JSON.stringify({ httpPort: 1, secretKey: 'from-the-file' }));
  afterAll(() => rmSync(directory, { recursive: true }));

  it('prefers flag over environment over file', () => {
    const env = { AZIMUTH_HTTP_PORT: '2', AZIMUTH_SECRET_KEY: 'from-the-environment' };
    expect(parseConfig(schema, { file, env, flags: { httpPort: 3 } }, systemFiles)).toEqual({
      httpPort: 3,
      secretKey: 'from-the-environment',
    });
    expect(parseConfig(schema, { file }, systemFiles).httpPort).toBe(1);
  });

  it.each<[string, z.ZodType, unknown]>([
    ['8388608', z.number().int(), 8_388_608],
    ['false', z.boolean(), false],
    ['a, b', z.array(z.string()), ['a', 'b']],
    ['7', z.array(z.string()), ['7']],
    ['["a,b"]', z.array(z.string()), ['a,b']],
    ['{"k":4}', z.object({ k: z.number() }), { k: 4 }],
    ['null', z.number().nullable(), null],
    ['0123', z.string(), '0123'],
    ['', z.coerce.number(), 'refused'],
    ['8MiB', z.number().default(1), 'refused'],
  ])('reads %j from the environment by the type of its setting', (text, field, value) => {
    const parse = (): unknown =>
      parseConfig(z.object({ field }), { env: { AZIMUTH_FIELD: text } }, systemFiles).field;
    if (value === 'refused') expect(parse).toThrow(/INVALID_ARGUMENT.*field/);
    else expect(parse()).toEqual(value);
  });

  it('freezes what it returns', () => {
    expect(Object.isFrozen(parseConfig(schema, { file }, systemFiles))).toBe(true);
  });

  it('names every refused value and never shows it', () => {
    const flags = { httpPort: 70_000, secretKey: 'hunter2' };
    const parse = (): unknown => parseConfig(schema, { flags }, systemFiles);
    expect(parse).toThrow(/httpPort.*secretKey/);
    expect(parse).not.toThrow(/hunter2/);
  });

  it('names a file that it cannot read or parse, and never shows its content', () => {
    const broken = join(directory, 'broken.json');
    writeFileSync(broken, '{ "secretKey": hunter2 }');
    const parse = (path: string) => (): unknown => parseConfig(schema, { file: path }, systemFiles);
    expect(parse(broken)).toThrow(/INVALID_ARGUMENT.*broken.json are not valid JSON/);
    expect(parse(broken)).not.toThrow(/hunter2/);
    expect(parse(join(directory, 'absent.json'))).toThrow(/INVALID_ARGUMENT.*absent.json/);
  });

  it('maps camel case to the environment', () => {
    expect(environmentName('rootAccessKey')).toBe('AZIMUTH_ROOT_ACCESS_KEY');
  });

  it('refuses a node without an identity', () => {
    const parse = (): unknown =>
      parseConfig(z.object(NODE_CONFIG_SHAPE), { flags: {} }, systemFiles);
    expect(parse).toThrow(/clusterId.*nodeId/);
  });
});

it('reads a secret from the file system that it is given', () => {
  const files = {
    ...systemFiles,
    readFileSync: (path: string) => Buffer.from(`in ${path}\n`),
  };
  const secrets = z.object({ key: secretSchema });
  const env = { AZIMUTH_KEY: 'file:/no/key' };
  expect(parseConfig(secrets, { env }, files).key).toBe('in /no/key');
  expect(() => parseConfig(secrets, { env }, systemFiles)).toThrow('cannot read file:/no/key');
});
