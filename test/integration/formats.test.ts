/** The formats are frozen. When a fixture fails here, fix the code, never the fixture. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { FIXTURES, FixtureServer, OWN_FIXTURE } from '../formats/fixture';
import type { RecordedRead } from '../formats/fixture';
import { otherBuild } from '../formats/other-build';

let server: FixtureServer;

beforeEach(async () => {
  server = await FixtureServer.create();
});
afterEach(() => server.remove());

/** Repeats the recorded reads, and compares the responses. Added fields are allowed. */
async function expectResponses(reads: readonly RecordedRead[]): Promise<void> {
  for (const read of reads)
    expect({ ...read, answer: await server.read(read) }).toMatchObject(read);
}

it.each(readdirSync(FIXTURES))(
  'reads and writes the data directory %s, and rebuilds it from its snapshots and its log',
  async (fixture) => {
    const reads = server.unpack(fixture);
    await server.start();
    await expectResponses(reads);
    // Inline, because a blob is refused where the clock is behind the time of the fixture.
    await server.clients().s3.putObject({ Bucket: 'clear', Key: 'new', Body: 'x' });
    await server.remove();

    server.unpack(fixture);
    for (const cache of ['data/metadata/state', 'data/metadata/values', 'disk-1/index'])
      rmSync(join(server.directory, cache), { recursive: true });
    await server.start();
    await expectResponses(reads);
  },
);

it('has a fixture of this release (npm run generate format-fixture)', () => {
  expect(readdirSync(FIXTURES)).toContain(OWN_FIXTURE);
});

it('refuses newer data with a clear message, and does it no harm', async () => {
  const reads = server.unpack(OWN_FIXTURE);
  for (const [constant, message] of [
    [
      'APPLY_VERSION',
      /the cluster is from a newer release.*apply version \d+, and this build has 0/,
    ],
    ['LOG_FORMAT_VERSION', /the Raft log is from a newer release.*format \d+/],
    ['STATE_FORMAT_VERSION', /the metadata is from a newer release.*format \d+/],
    ['DISK_FORMAT_VERSION', /the disk is from a newer release.*format \d+/],
  ] as const) {
    const older = otherBuild(join(server.directory, constant), constant, () => 0);
    server.process.output = '';
    await expect(server.start({}, older)).rejects.toThrow(message);
  }
  // Without the note in server.json, as on a single metadata node, the replica refuses.
  const note = join(server.process.data, 'server.json');
  const state = JSON.parse(readFileSync(note, 'utf8')) as object;
  writeFileSync(note, JSON.stringify({ ...state, applyVersion: 0, checksum: undefined }));
  const older = otherBuild(join(server.directory, 'older'), 'APPLY_VERSION', () => 0);
  await expect(server.start({}, older)).rejects.toThrow(/is from a newer release/);

  await server.start();
  await expectResponses(reads);
});
