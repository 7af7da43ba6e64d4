#!/usr/bin/env node
'use strict';

// A disk that hangs keeps up to 16 of libuv's threads, and Node has only 4 by default. This must come
// first: libuv reads it at the first file operation, and a library makes one while it loads.
process.env.UV_THREADPOOL_SIZE ??= '64';

// This file is checked in, so that `npm ci` can link the command before the first build.
require('./bundle.js').runBundle();
