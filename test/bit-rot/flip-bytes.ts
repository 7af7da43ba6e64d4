import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Batch } from './batch';
import type { FlipOutcome } from './flipped-byte';

const FLIPS_PER_BATCH = 200;
const OUTCOMES: readonly FlipOutcome[] = ['repaired', 'harmless', 'unnoticed', 'WRONG'];

type Result = readonly [kind: string, outcome: FlipOutcome];

/**
 * Flips bytes in all kinds of files in turn. No batch starts after the time limit. Returns a
 * Markdown table of the outcomes, and one line for each failure.
 *
 * Batches run in child processes, because LevelDB may crash on a corrupt table. The directory must
 * then be intact after the rebuild that a node does in a crash loop.
 */
export function flipBytes(flips: number, firstSeed: number, timeLimitMs = Infinity) {
  const endMs = performance.now() + timeLimitMs;
  const results: Result[] = [];
  const failures: string[] = [];
  for (let seed = firstSeed; results.length < flips && performance.now() < endMs; seed += 2) {
    const directory = mkdtempSync(join(tmpdir(), 'azimuth-rot-'));
    const count = Math.min(flips - results.length, FLIPS_PER_BATCH);
    for (const [kind, outcome] of runBatch({ directory, seed, flips: count })) {
      results.push([kind, outcome]);
      if (outcome === 'unnoticed' || outcome === 'WRONG')
        failures.push(`seed ${seed}, ${kind}: ${outcome}`);
    }
    rmSync(directory, { recursive: true });
  }
  return { table: tableOf(results), failures };
}

function runBatch(batch: Batch): Result[] {
  const args = ['--conditions=source', '--require', 'tsx/cjs', 'batch.ts', JSON.stringify(batch)];
  const child = spawnSync(process.execPath, args, { cwd: __dirname, encoding: 'utf8' });
  const lines = child.stdout.split('\n').slice(0, -1);
  const results = lines.map((line) => JSON.parse(line) as Result);
  if (child.status === 0) return results;
  const isAbort = child.signal === 'SIGABRT' && child.stderr.includes('leveldb');
  if ((isAbort || child.signal === 'SIGSEGV') && !batch.isRecovery)
    return [...results, ...runBatch({ ...batch, isRecovery: true })];
  throw new Error(`${JSON.stringify(batch)} failed: ${child.stderr}`);
}

function tableOf(results: readonly Result[]): string[] {
  const rows = [...new Set(results.map(([kind]) => kind))].map((kind) => {
    const ofKind = results.filter(([each]) => each === kind);
    return [
      kind,
      ...OUTCOMES.map((outcome) => ofKind.filter(([, each]) => each === outcome).length),
    ];
  });
  const head = ['file', ...OUTCOMES];
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`);
}
