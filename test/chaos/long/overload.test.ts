/** Overload slows clients down, and fails none: real servers, HTTPS, default limits, no retries. */
import { deploy } from '../../overload/deployment';
import type { Deployment } from '../../overload/deployment';
import { besideFastClient, LOADS } from '../../overload/loads';

/** The memory limit of a single-process server. See docs/operations/overload.md. */
const ONE_PROCESS_BYTES_MAX = 1.5 * 2 ** 30;
const WITH_WORKERS_BYTES_MAX = 3 * 2 ** 30;

describe.each([
  { servers: 1, workers: 1 },
  { servers: 1, workers: 4 },
  { servers: 3, workers: 1 },
  { servers: 3, workers: 4 },
])('$servers servers with $workers workers', (shape) => {
  let deployment: Deployment;

  beforeAll(async () => {
    deployment = await deploy(shape);
  }, 240_000);
  afterAll(() => deployment.close());

  it.each(Object.entries(LOADS))(
    'serve %s, and a fast client beside them',
    async (_name, load) => {
      await besideFastClient(deployment.client, load);
      const bytesMax = shape.workers === 1 ? ONE_PROCESS_BYTES_MAX : WITH_WORKERS_BYTES_MAX;
      expect(deployment.peakMemoryBytes()).toBeLessThan(bytesMax);
    },
    600_000,
  );
});
