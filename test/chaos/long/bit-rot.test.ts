/**
 * P4: flips bytes in all kinds of files of a storage node and of a metadata node. Relevant
 * corruption must be detected and repaired, and no wrong byte may be served meanwhile. The long run
 * is `npm run suite bit-rot`.
 */
import { flipBytes } from '../../bit-rot/flip-bytes';

const SEED = Number(process.env['AZIMUTH_SEED'] ?? 9_001);
const FLIPS = 27;

it(`a flipped byte in any kind of file is repaired or harmless (AZIMUTH_SEED=${SEED})`, () => {
  expect(flipBytes(FLIPS, SEED).failures).toEqual([]);
}, 240_000);
