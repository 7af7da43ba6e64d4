/** Checks the links and the installation commands in the documentation. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const ROOT = join(__dirname, '../..');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const listed = (...patterns: string[]): string[] =>
  execFileSync('git', ['ls-files', '-co', '--exclude-standard', ...patterns], {
    cwd: ROOT,
    encoding: 'utf8',
  })
    .split('\n')
    .filter((path) => path !== '' && existsSync(join(ROOT, path)));

const linksOf = (page: string): string[] =>
  [...read(page).matchAll(/\]\(([^)#:\s]+)[#)]/g)].map(([, link]) => join(dirname(page), link!));

it('links only to files that exist', () => {
  const links = listed('*.md').flatMap((page) => linksOf(page).map((link) => [page, link]));
  expect(links.filter(([, link]) => !existsSync(join(ROOT, link!)))).toEqual([]);
});

it('has each page in the index of docs/', () => {
  const indexed = ['docs/README.md', ...linksOf('docs/README.md')];
  const pages = listed(':(glob)docs/*.md', ':(glob)docs/operations/*.md');
  expect(pages.filter((page) => !indexed.includes(page))).toEqual([]);
});

/** We own no name in any registry, so whoever takes one would run code on our users' machines. */
describe('a name in a registry', () => {
  const PACKAGE =
    /(?<!(?:never|instead of) `)\b(?:npx|bunx|(?:npm|pnpm|yarn|bun|pip|brew|apt|apt-get) (?:i|install|add|exec|dlx))(?: +-\S+)* +@?azimuth\b\S*/g;
  const CHART =
    /\bhelm (?:repo add .*azimuth|(?:install|upgrade|pull|template)\b.* (?:oci:\S*azimuth|[\w-]+\/azimuth(?=\s|$)))/gm;
  const IMAGE =
    /(?:(?:image|repository): +|Container\(['"]|FROM +)((?:[\w.-]+\/)*azimuth)\b(?![./-])|(?<![\w./-])(?<!:\/\/)((?:[\w.-]+\/)*azimuth):(?:\d+\.|latest|VERSION)|(?:docker|podman) (?:pull|run(?: +-\S+)*) +((?:[\w.-]+\/)*azimuth)\b/g;

  function foreignNames(text: string): string[] {
    // Docker looks for a name without a host on Docker Hub, when the reader has not built it.
    const isOwn = (image: string): boolean => /^(localhost|REGISTRY)\//.test(image);
    const images = [...text.matchAll(IMAGE)].map((match) => match.slice(1).join(''));
    const others = [...(text.match(PACKAGE) ?? []), ...(text.match(CHART) ?? [])];
    return [...others, ...images.filter((image) => !isOwn(image))];
  }

  it.each([
    'npx azimuth status',
    'npx --yes @azimuth/cli',
    'npm install --save-dev @azimuth/server',
    'apt-get install -y azimuth',
    'helm repo add azimuth https://example.org',
    'helm install store azimuth/azimuth',
    'helm upgrade store oci://ghcr.io/azimuth/chart',
    'docker run --rm azimuth',
    'docker run -p 9000:9000 ghcr.io/azimuth/azimuth:1.0.0',
    'image: azimuth:latest',
    'repository: azimuth/azimuth',
  ])('is found in: %s', (line) => {
    expect(foreignNames(line)).not.toEqual([]);
  });

  it('is in no page, deployment file or message', () => {
    const files = listed('*.md', 'deploy', '.github', 'packages/*/src/*', 'packages/*/app/*');
    expect(files.flatMap((path) => foreignNames(read(path)).map((name) => [path, name]))).toEqual(
      [],
    );
  });
});
