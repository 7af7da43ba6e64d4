/**
 * The clients of docs/clients.md, with keys and prefixes that URL encodings treat differently.
 *
 * For each name, a driver in clients/ stores that name as a value below the prefix `NAME/`, finds
 * it again, and prints it. The test then lists the bucket itself, because a client and a server
 * that agree on a wrong key would pass a round trip.
 */
import { dirname, join } from 'node:path';

import { ROOT_KEYS, SingleServer } from '../integration/single-server';
import { hadoopClasses } from './clients/hadoop-classes';
import { javaScript, runClient } from './clients/run-client';
import type { Driver } from './clients/run-client';
import { fromConda, fromDebian, fromMaven, installed } from './service';

/** Names with special characters, in byte order. The first three collide if decoded twice. */
const NAMES = ['a b', 'a%20b', 'a+b', 'k=100%'];
const DRIVERS = join(__dirname, 'clients');
const PYTHON_PACKAGES = [
  'awscrt==0.38.3 boto3==1.45.5 chdb==4.6.0 chdb-core==26.11.1 deltalake==1.7.0 icechunk==2.4.1',
  'obstore==0.12.1 opendal==0.47.12 polars==2.2.0 pyarrow==27.0.0 pyiceberg[sql-sqlite]==0.12.0',
  'pylance==15.0.0 slatedb==0.17.0 tensorstore==0.1.87',
].join(' ');

const pythonBinary = (): string => join(fromConda('python=3.12', 'pip'), 'bin/python');

function fromPip(name: string, packages: string): string {
  return installed(name, `${pythonBinary()} -m pip install -q --target ${name} ${packages}`);
}

function python(client: string): Driver {
  const env = { PYTHONPATH: fromPip('python-clients', PYTHON_PACKAGES) };
  return { command: [pythonBinary(), join(DRIVERS, 'libraries.py'), client], env };
}

function program(client: string, binaries: string, env = {}): Driver {
  const PATH = `${binaries}:/usr/bin:${process.env['PATH']}`;
  return { command: ['bash', join(DRIVERS, 'programs.sh'), client], env: { PATH, ...env } };
}

function debian(client: string): Driver {
  return program(client, dirname(fromDebian(`/usr/bin/${client}`, client)));
}

function conda(client: string, ...packages: string[]): Driver {
  return program(client, join(fromConda(...packages), 'bin'));
}

function awsCli1(): Driver {
  const PYTHONPATH = fromPip('awscli-1', 'awscli==1.46.3');
  return program('aws', join(PYTHONPATH, 'bin'), { PYTHONPATH });
}

function javaSdk(): Driver {
  const classes = fromMaven('aws-sdk-2.60.4', 'software.amazon.awssdk:s3:2.60.4');
  return { command: ['java', '-cp', classes, join(DRIVERS, 'Sdk.java')] };
}

/** The clients that store the key `NAME/NAME`. */
const OBJECT_CLIENTS: Record<string, () => Driver> = {
  'aws-cli-1': awsCli1,
  'aws-cli-2': () => conda('aws', 'awscli=2.36.47'),
  'aws-sdk-java': javaSdk,
  'aws-sdk-js': () => javaScript('aws'),
  awscrt: () => python('awscrt'),
  boto3: () => python('boto3'),
  bun: () => javaScript('bun'),
  chdb: () => python('chdb'),
  duckdb: () => conda('duckdb', 'duckdb-cli=1.5.1', 'duckdb-extension-httpfs=1.5.1'),
  hadoop: () => program('hadoop', '/usr/bin', { CLASSPATH: hadoopClasses() }),
  'minio-js': () => javaScript('minio'),
  'minio-mc': () => conda('mc', 'minio-client=2025.08.13.08.35.41'),
  obstore: () => python('obstore'),
  opendal: () => python('opendal'),
  polars: () => python('polars'),
  pyarrow: () => python('pyarrow'),
  'rclone-debian': () => debian('rclone'),
  'rclone-conda': () => conda('rclone', 'rclone=1.73.3'),
  s3cmd: () => debian('s3cmd'),
  s3fs: () => debian('s3fs'),
  s3mini: () => javaScript('s3mini'),
  s5cmd: () => conda('s5cmd', 's5cmd=2.3.0'),
  tensorstore: () => python('tensorstore'),
};

/** The clients that choose their own keys below `NAME/`. */
const PREFIX_CLIENTS: Record<string, () => Driver> = {
  deltalake: () => python('deltalake'),
  duplicity: () => debian('duplicity'),
  'git-annex': () => debian('git-annex'),
  icechunk: () => python('icechunk'),
  lance: () => python('lance'),
  litestream: () => conda('litestream', 'litestream=0.5.10'),
  opentofu: () => conda('tofu', 'opentofu=1.11.5', 'terraform-provider-aws=6.46.0'),
  pyiceberg: () => python('pyiceberg'),
  restic: () => debian('restic'),
  slatedb: () => python('slatedb'),
  terraform: () => conda('terraform', 'terraform=1.15.5'),
  tus: () => javaScript('tus'),
};

/** The clients that need `--minio-compatibility`. All others get the default settings. */
const NEED_MINIO_COMPATIBILITY = new Set(['bun', 'git-annex', 's3mini', 'tus']);

/** The clients that support only some of the names. See docs/clients.md. */
const WITH_FEWER_NAMES = new Set(['deltalake', 'icechunk', 'polars', 'slatedb']);

function namesFor(client: string): string[] {
  return WITH_FEWER_NAMES.has(client) ? ['a b', 'a+b', 'k=100'] : NAMES;
}

let strict: SingleServer;
let compatible: SingleServer;

jest.setTimeout(900_000);

beforeAll(async () => {
  strict = await SingleServer.start();
  compatible = await SingleServer.start({ AZIMUTH_MINIO_COMPATIBILITY: 'true' });
});

afterAll(() => Promise.all([strict.remove(), compatible.remove()]));

/** Runs a client in a bucket with its name. Returns the stored keys, without folder markers. */
async function roundTrip(bucket: string, driver: Driver): Promise<string[]> {
  const server = NEED_MINIO_COMPATIBILITY.has(bucket) ? compatible : strict;
  await server.s3.createBucket({ Bucket: bucket });
  const target = { ...ROOT_KEYS, endpoint: `http://${server.process.address}`, bucket };
  expect(await runClient(driver, target, namesFor(bucket))).toEqual(namesFor(bucket));
  return (await server.keys(bucket)).filter((key) => !key.endsWith('/'));
}

it.each(Object.entries(OBJECT_CLIENTS))('%s writes, lists and reads', async (client, driver) => {
  expect(await roundTrip(client, driver())).toEqual(
    namesFor(client).map((name) => `${name}/${name}`),
  );
});

it.each(Object.entries(PREFIX_CLIENTS))('%s keeps its state', async (client, driver) => {
  const prefixes = (await roundTrip(client, driver())).map((key) => key.split('/')[0]);
  expect([...new Set(prefixes)]).toEqual(namesFor(client));
});
