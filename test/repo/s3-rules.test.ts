import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

const ROOT = resolve(__dirname, '../..');
/** Matches S3 rule labels such as `V-14` and `KC-3`, but not the elliptic curve P-256. */
const LABEL = /\b(?:V|S|P|C|M|KC|K|G|Q|R|O|L|E|I|N)-\d{1,2}\b/g;

it('defines every S3 rule that is cited, once', () => {
  const page = readFileSync(join(ROOT, 'docs/s3-rules.md'), 'utf8');
  const defined = [...page.matchAll(/^\| ([A-Z]+-\d+) /gm)].map(([, label]) => label);
  const paths = execFileSync('git', ['ls-files', '*.ts', '*.md'], { cwd: ROOT, encoding: 'utf8' });
  const texts = paths.split('\n').filter((path) => path !== '' && !path.includes('/gen/'));

  const cited = texts.flatMap((path) => readFileSync(join(ROOT, path), 'utf8').match(LABEL) ?? []);

  expect(new Set(defined).size).toBe(defined.length);
  expect([...new Set(cited)].filter((label) => !defined.includes(label))).toEqual([]);
});
