import {
  configuredRedirect,
  redirectOfObject,
  redirectToFolder,
  toS3Error,
} from '@azimuth/s3-protocol';
import type {
  Redirect,
  ResponseBody,
  S3Error,
  S3Response,
  WebsiteConfiguration,
  WebsiteLocation,
} from '@azimuth/s3-protocol';

import { REDIRECT_HEADER } from '../headers/version-attributes';
import { errorPage, redirectPage } from './website-page';
import type { PageContext } from './website-page';

/** Reads a website's objects with the caller's permissions. Fails like GetObject and HeadObject. */
export interface WebsiteObjects {
  /** Reads only the headers, and ignores the conditions of the request. */
  head(key: string): Promise<S3Response>;
  read(key: string): Promise<S3Response>;
  /** Reads an object without conditions and ranges, for error documents. */
  readWhole(key: string): Promise<S3Response>;
}

const NOT_THERE: ReadonlySet<number> = new Set([403, 404]);

/**
 * Handles a website request: index documents, configured and per-object redirects, and the error
 * document. Every error becomes an HTML page.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/WebsiteHosting.html
 */
export async function serveWebsite(
  website: WebsiteConfiguration,
  at: WebsiteLocation,
  objects: WebsiteObjects,
  page: Omit<PageContext, 'customError'>,
): Promise<S3Response> {
  const early = configuredRedirect(website, at, null);
  if (early !== null) return redirect(early);
  try {
    return await serveObject(website, at, objects);
  } catch (thrown) {
    const error = toS3Error(thrown);
    if (error.status < 400) throw error;
    const late = configuredRedirect(website, at, error.status);
    if (late !== null) return redirect(late);
    return serveError(error, website, objects, page);
  }
}

async function serveObject(
  website: WebsiteConfiguration,
  at: WebsiteLocation,
  objects: WebsiteObjects,
): Promise<S3Response> {
  const suffix = website.indexSuffix ?? '';
  const isFolder = at.key === '' || at.key.endsWith('/');
  const key = isFolder ? at.key + suffix : at.key;
  try {
    const { headers = {} } = await objects.head(key);
    const elsewhere = headers[REDIRECT_HEADER];
    if (elsewhere !== undefined) return redirect(redirectOfObject(elsewhere));
  } catch (error) {
    const s3Error = toS3Error(error);
    if (isFolder || !NOT_THERE.has(s3Error.status)) throw error;
    // `docs` may mean the folder `docs/`. If that has an index document, we redirect to it.
    if (!(await exists(`${key}/${suffix}`, objects))) throw error;
    return redirect(redirectToFolder(at));
  }
  return objects.read(key);
}

async function exists(key: string, objects: WebsiteObjects): Promise<boolean> {
  try {
    await objects.head(key);
    return true;
  } catch (error) {
    if (toS3Error(error).status >= 500) throw error;
    return false;
  }
}

async function serveError(
  error: S3Error,
  { errorKey }: WebsiteConfiguration,
  objects: WebsiteObjects,
  page: Omit<PageContext, 'customError'>,
): Promise<S3Response> {
  if (errorKey === null || error.status >= 500)
    return pageOf(error, { ...page, customError: null });
  try {
    const response = await objects.readWhole(errorKey);
    return { ...response, status: error.status };
  } catch (thrown) {
    return pageOf(error, { ...page, customError: toS3Error(thrown) });
  }
}

/** Renders an error as an HTML page. Its code and message are also in headers, as in AWS. */
export function pageOf(error: S3Error, context: PageContext): S3Response {
  const { status, headers, code } = error;
  const oneLine = error.message.replace(/[^\x20-\x7e]+/g, ' ');
  return {
    status,
    headers: { ...headers, 'x-amz-error-code': code, 'x-amz-error-message': oneLine },
    body: html(errorPage(error, context)),
  };
}

function redirect({ statusCode: status, location }: Redirect): S3Response {
  return { status, headers: { location }, body: html(redirectPage(status, location)) };
}

function html(text: string): ResponseBody {
  return { kind: 'text', contentType: 'text/html; charset=utf-8', text };
}
