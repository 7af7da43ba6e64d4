/** The file system shell of Hadoop on S3A, the connector that Spark, Hive and Flink use. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT_KEYS, SingleServer } from '../integration/single-server';
import { hadoopClasses } from './clients/hadoop-classes';
import { outputOf } from './service';

const Bucket = 'lake';
const FILES = new Map([
  ['empty', Buffer.alloc(0)],
  ['day=1 ü', randomBytes(1_000)],
  ['three-parts', randomBytes(11 * 2 ** 20)],
]);
let server: SingleServer;

afterEach(() => server.remove());

// Without a region, S3A signs for us-east-2, and learns the right one from `x-amz-bucket-region` of
// the refusal. Each command is a new process, so its first request is refused: a listing or a HEAD.
it.each([
  ['with its region', { 'endpoint.region': ROOT_KEYS.region }],
  ['without a region', {}],
])(
  'Hadoop S3A writes, lists, renames, reads and deletes a tree %s',
  async (_name, region) => {
    const classes = hadoopClasses();
    server = await SingleServer.start();
    await server.s3.createBucket({ Bucket });
    const cwd = server.directory;
    const settings = Object.entries({
      ...region,
      endpoint: `http://${server.process.address}`,
      'path.style.access': true,
      'access.key': ROOT_KEYS.accessKey,
      'secret.key': ROOT_KEYS.secretKey,
      'multipart.size': '5M',
      'multipart.threshold': '5M',
      'buffer.dir': cwd,
    }).map(
      ([name, value]) => `<property><name>fs.s3a.${name}</name><value>${value}</value></property>`,
    );
    writeFileSync(
      join(cwd, 'core-site.xml'),
      `<configuration>${settings.join('')}</configuration>`,
    );
    const shell = ['-cp', `.:${classes}`, 'org.apache.hadoop.fs.FsShell'];
    const fs = (...args: string[]) =>
      outputOf('java', [...shell, ...args], { cwd, env: { LC_ALL: 'C.UTF-8' } });
    mkdirSync(join(cwd, 'tree'));
    for (const [name, bytes] of FILES) writeFileSync(join(cwd, 'tree', name), bytes);

    expect(await fs('-ls', 's3a://lake/')).toBe('');
    await fs('-put', 'tree', 's3a://lake/new');
    await fs('-mv', 's3a://lake/new', 's3a://lake/done');
    const paths = [...FILES.keys()].sort().map((name) => `s3a://lake/done/${name}\n`);
    expect(await fs('-ls', '-C', 's3a://lake/done')).toBe(paths.join(''));
    await fs('-get', 's3a://lake/done', 'back');
    for (const [name, bytes] of FILES)
      expect(bytes.equals(readFileSync(join(cwd, 'back', name)))).toBe(true);
    await fs('-rm', '-r', 's3a://lake/done');
    expect(await server.keys(Bucket)).toEqual([]);
  },
  900_000,
);
