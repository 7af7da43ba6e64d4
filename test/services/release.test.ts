/**
 * Installs the files of a release in empty folders, and runs them. `RELEASE` names a directory with
 * those files. Without it, the test builds all but the image, whose base is in a registry.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';

import { S3 } from '@aws-sdk/client-s3';
import { freePort, ServerProcess } from '@azimuth/testkit';

import { VERSION } from '../../scripts/copy-version';
import { fromConda, outputOf } from './service';

const ROOT = join(__dirname, '../..');
const TIMEOUT_MS = 900_000;
const directory = mkdtempSync(join(tmpdir(), 'azimuth-release-'));
const release = resolve(process.env['RELEASE'] ?? join(directory, 'release'));
const env = { ...process.env };

const shell = (cwd: string, command: string): Promise<string> =>
  outputOf('sh', ['-ec', command], { cwd, env });

beforeAll(async () => {
  if (process.env['RELEASE'] !== undefined) return;
  env['PATH'] = [env['PATH'], join(fromConda('kubernetes-helm=4.2.0'), 'bin')].join(delimiter);
  await shell(ROOT, `npm run release -- --skip image --out ${release}`);
}, TIMEOUT_MS);
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** Returns a new project that has only this package. */
async function install(name: string): Promise<string> {
  const project = join(directory, name);
  mkdirSync(project);
  await shell(project, `npm init --yes; npm install ${release}/azimuth-${name}-${VERSION}.tgz`);
  // Anything else of this scope would be a stranger's package.
  expect(readdirSync(join(project, 'node_modules/@azimuth'))).toEqual([name]);
  return project;
}

/** Runs `program` with three disks and two workers, to cover the planner thread and the codec. */
async function expectToServe(program: string): Promise<void> {
  const home = mkdtempSync(join(directory, 'server-'));
  const server = new ServerProcess(join(home, 'data'), await freePort(6));
  const credentials = { accessKeyId: 'releasetest', secretAccessKey: 'a secret for these tests' };
  server.program = program;
  try {
    await server.start(['--workers', '2', '--disks', [1, 2, 3].map((n) => `${home}/${n}`).join()], {
      AZIMUTH_ACCESS_KEY: credentials.accessKeyId,
      AZIMUTH_SECRET_KEY: credentials.secretAccessKey,
    });
    const s3 = new S3({ endpoint: `http://${server.address}`, region: 'us-east-1', credentials });
    const [at, Body] = [{ Bucket: 'photos', Key: 'cat' }, 'meow'.repeat(100_000)];
    await s3.createBucket(at);
    await s3.putObject({ ...at, Body });
    expect((await (await s3.getObject(at)).Body!.transformToString()) === Body).toBe(true);
    expect((await fetch(`http://127.0.0.1:${server.port + 5}/app.js`)).status).toBe(200);
    expect(server.output).not.toContain('"level":"error"');
  } finally {
    await server.stop('SIGTERM');
  }
}

describe('the packed files', () => {
  it('have a checksum of every file', async () => {
    const checked = await shell(release, 'sha256sum --check SHA256SUMS');
    expect(checked.match(/: OK$/gm)).toHaveLength(readdirSync(release).length - 1);
  });

  it(
    'have the program as an npm package, and an SBOM with all its libraries',
    async () => {
      const project = await install('cli');
      expect(await shell(project, 'node_modules/.bin/azimuth --version')).toBe(`${VERSION}\n`);
      await expectToServe(join(project, 'node_modules/.bin/azimuth'));

      const read = (...path: string[]): unknown => JSON.parse(readFileSync(join(...path), 'utf8'));
      const { dependencies } = read(project, 'node_modules/@azimuth/cli/package.json') as {
        dependencies: object;
      };
      // A server loads most dependencies lazily, so serving does not prove that they load.
      const names = Object.keys(dependencies);
      await shell(project, `node -e '${JSON.stringify(names)}.forEach((name) => require(name))'`);
      const { components } = read(release, `azimuth-${VERSION}.cdx.json`) as {
        components: { name: string }[];
      };
      expect(components.map(({ name }) => name)).toEqual(
        expect.arrayContaining([...names, 'zod', 'react']),
      );
    },
    TIMEOUT_MS,
  );

  it(
    'have startServer as an npm package, with types that need no other package',
    async () => {
      const project = await install('server');
      writeFileSync(
        join(project, 'use.mts'),
        `import { startServer } from '@azimuth/server';
    const server = await startServer({ storage: 'memory' });
    console.log(String((await fetch(server.endpoint + '/no-bucket')).status));
    await server.close();`,
      );
      const compile = `${ROOT}/node_modules/.bin/tsc --strict --module nodenext use.mts`;
      expect(await shell(project, `${compile}; node use.mjs`)).toBe('404\n');
    },
    TIMEOUT_MS,
  );

  it('have a Debian package, with its own Node.js', async () => {
    await shell(directory, `dpkg-deb --extract ${release}/azimuth_*.deb deb`);
    const home = join(directory, 'deb/usr/lib/azimuth');
    const program = join(home, 'packages/cli/bin/azimuth.js');
    expect(await shell(home, `./node ${program} --version`)).toBe(`${VERSION}\n`);
    await expectToServe(program);
  });

  it('have a chart that names the image of this release', async () => {
    const values = `${ROOT}/deploy/helm/azimuth/ci/three-zones-values.yaml`;
    const manifests = await shell(release, `helm template azimuth-${VERSION}.tgz -f ${values}`);
    expect(manifests).toContain(`image: localhost/azimuth:${VERSION}\n`);
  });
});

it(
  'has a workflow for a tag that actionlint accepts',
  async () => {
    const tools = join(fromConda('actionlint=1.7.12'), 'bin');
    expect(await shell(ROOT, `PATH=${tools}:$PATH actionlint .github/workflows/release.yml`)).toBe(
      '',
    );
  },
  TIMEOUT_MS,
);
