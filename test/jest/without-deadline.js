'use strict';

// `npm test` runs the simulations only when a core is free, so their speed says nothing.
jest.setTimeout(20 * 60_000);
