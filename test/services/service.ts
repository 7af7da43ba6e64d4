/** Installs and runs third-party servers for the `services` suite and benchmarks. Linux only. */
import { execFile, execFileSync, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

import { soon } from '../chaos/eventually';

export const CACHE = join(__dirname, '../../node_modules/.cache/services');

/** Returns the path of a file. If it is missing, a shell command in the cache installs it. */
export function installed(file: string, command: string): string {
  const path = file.startsWith('/') ? file : join(CACHE, file);
  mkdirSync(CACHE, { recursive: true });
  if (!existsSync(path))
    execFileSync('sh', ['-ec', command], {
      cwd: CACHE,
      stdio: ['ignore', 2, 2],
      env: { ...process.env, GOBIN: CACHE },
    });
  return path;
}

/** Installs packages of conda-forge, given as `NAME=VERSION`. Returns their directory. */
export function fromConda(...packages: readonly string[]): string {
  const name = packages.join('-').replaceAll('=', '-');
  return installed(name, `micromamba create -qy -p ./${name} -c conda-forge ${packages.join(' ')}`);
}

/** Installs a package of PyPI, given as `NAME==VERSION`. Returns its virtual environment. */
export function fromPypi(requirement: string): string {
  const name = requirement.replace('==', '-');
  const install = `python3 -m venv ${name}; ${name}/bin/pip install -q ${requirement}`;
  return dirname(installed(`${name}/complete`, `${install}; touch ${name}/complete`));
}

/** Unpacks Debian packages with missing dependencies, without installing. Returns the root. */
export function unpackedDebian(...packages: readonly string[]): string {
  const name = packages.join('-');
  const plan = `apt-get install -s --reinstall --no-install-recommends ${packages.join(' ')}`;
  const unpack = `mkdir -p ${name}; cd ${name}
    apt-get download -qq $(${plan} | awk '/^Inst/ { print $2 }')
    for each in *.deb; do dpkg -x $each .; rm $each; done; touch complete`;
  return dirname(installed(`${name}/complete`, unpack));
}

/** Installs artifacts of Maven Central, given as `GROUP:ARTIFACT:VERSION`. Returns a class path. */
export function fromMaven(name: string, ...artifacts: readonly string[]): string {
  const dependencies = artifacts.map((artifact) =>
    artifact.replace(
      /(.*):(.*):(.*)/,
      '<dependency><groupId>$1</groupId><artifactId>$2</artifactId><version>$3</version></dependency>',
    ),
  );
  const pom = `<project><modelVersion>4.0.0</modelVersion><groupId>t</groupId><artifactId>t</artifactId><version>1</version><dependencies>${dependencies.join('')}</dependencies></project>`;
  const command = `echo '${pom}' >pom.xml; mvn -q dependency:copy-dependencies -DoutputDirectory=${name}`;
  return `${installed(name, command)}/*`;
}

/** Runs a program with only these variables. Rejects with all its output when it fails. */
export function outputOf(
  program: string,
  args: readonly string[],
  options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv },
): Promise<string> {
  const env = { PATH: process.env['PATH'], ...options.env };
  return new Promise((resolve, reject) => {
    execFile(program, args, { ...options, env, maxBuffer: 2 ** 26 }, (error, stdout, stderr) =>
      error === null ? resolve(stdout) : reject(new Error(stdout + stderr, { cause: error })),
    );
  });
}

/** Returns the path of a file from a Debian package. Throws with the package name if missing. */
export function fromDebian(path: string, name: string): string {
  if (!existsSync(path)) throw new Error(`${path} is missing: apt-get install ${name}`);
  return path;
}

/** A server with a directory that outlasts its restarts. */
export class Service {
  readonly directory = mkdtempSync(join(tmpdir(), 'azimuth-service-'));
  readonly port: number;
  #child: ChildProcess | null = null;

  constructor(port: number) {
    this.port = port;
  }

  async start(
    program: string,
    args: readonly string[],
    env: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    this.#child = spawn(program, args, {
      cwd: this.directory,
      env: { ...process.env, HOME: this.directory, ...env },
      detached: true,
      stdio: 'ignore',
    });
    await soon(120_000, async () => {
      const socket = connect(this.port, '127.0.0.1');
      await once(socket, 'connect');
      socket.destroy();
    });
  }

  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = null;
    if (child?.exitCode !== null) return;
    process.kill(-child.pid!, 'SIGKILL');
    await once(child, 'exit');
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 10 });
  }
}
