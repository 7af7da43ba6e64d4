import type { IncomingMessage, ServerResponse } from 'node:http';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';

import type { FileSystem } from '@azimuth/common';
import { getOrAdd, secureBytes } from '@azimuth/common';

/** Where `scripts/bundle.ts` writes the web app. The path works from `src/` and any `dist/`. */
const DIRECTORY = join(__dirname, '..', '..', 'console', 'dist', 'app');
const TYPES = new Map([
  ['/app.js', 'text/javascript'],
  ['/app.css', 'text/css'],
  ['/icon.svg', 'image/svg+xml'],
]);

/** Serves the console's HTML page and static assets, which are loaded on first request. */
export class AppFiles {
  readonly #files: FileSystem;
  readonly #zipped = new Map<string, Promise<{ zipped: Buffer; etag: string }>>();
  readonly #plain = new Map<string, Buffer>();

  constructor(files: FileSystem) {
    this.#files = files;
  }

  async serve(path: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const type = TYPES.get(path);
    if (type === undefined) {
      servePage(response);
      return;
    }
    const { zipped, etag } = await getOrAdd(this.#zipped, path, async () => {
      const bytes = await this.#files
        .readFile(join(DIRECTORY, `${path}.gz`))
        .catch((error: unknown) => {
          // Do not cache a read failure: it may be transient, such as EMFILE.
          this.#zipped.delete(path);
          throw error;
        });
      // The gzip trailer (CRC32 and length) serves as the ETag.
      return { zipped: bytes, etag: `W/"${bytes.subarray(-8).toString('hex')}"` };
    });
    const headers = {
      etag,
      'cache-control': 'no-cache',
      vary: 'accept-encoding',
      'content-type': type,
    };
    if (request.headers['if-none-match'] === etag) response.writeHead(304, headers).end();
    else if (request.headers['accept-encoding']?.includes('gzip') === true)
      response.writeHead(200, { ...headers, 'content-encoding': 'gzip' }).end(zipped);
    else
      response.writeHead(200, headers).end(getOrAdd(this.#plain, path, () => gunzipSync(zipped)));
  }
}

/** Serves the single-page app's HTML, which is the same for every route. */
function servePage(response: ServerResponse): void {
  const nonce = secureBytes(16).toString('base64');
  const policy = [
    "default-src 'none'",
    "script-src 'self'",
    // Our UI components inject `<style>` elements, so allow those that carry this page's CSP nonce.
    `style-src 'self' 'nonce-${nonce}'`,
    "img-src 'self' blob:",
    'media-src blob:',
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ];
  response.setHeader('content-security-policy', policy.join('; '));
  response.setHeader('cache-control', 'no-store');
  response.writeHead(200, { 'content-type': 'text/html; charset=utf-8' }).end(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Azimuth</title>
<link rel="icon" href="/icon.svg">
<link rel="stylesheet" href="/app.css">
<script defer src="/app.js" nonce="${nonce}"></script>
<div id="app"></div>
<noscript>The console needs JavaScript.</noscript>
</html>
`);
}
