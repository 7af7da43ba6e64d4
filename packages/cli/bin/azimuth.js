#!/usr/bin/env node
'use strict';

// This file is checked in, so that `npm ci` can link the command before the first build.
require('./bundle.js').runBundle();
