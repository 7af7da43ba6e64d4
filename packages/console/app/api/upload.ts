import { browserHeader, hasCode, refusalOf, unreachable, urlOfCall } from './call';
import { crc32Of, s3, s3Xml, targetOf } from './s3';
import type { Address } from './s3';
import { textAt, xml } from './xml';

const PART_BYTES = 16 * 1024 * 1024;
const PARTS_MAX = 10_000;
const ATTEMPTS_MAX = 5;
/** Error codes that are retried. The retry may reach a gateway in another zone. */
const RETRYABLE = /^(?:Unreachable|SlowDown|ServiceUnavailable|RequestTimeout)$/;

interface Upload {
  readonly address: Address;
  readonly file: File;
  readonly mayReplace: boolean;
  readonly signal: AbortSignal;
  readonly onProgress: (sentBytes: number) => void;
}

/** Uploads a file with checksums, a large one in parts. */
export async function upload({
  address,
  file,
  mayReplace,
  signal,
  onProgress,
}: Upload): Promise<void> {
  const type = { 'content-type': file.type || 'application/octet-stream' };
  const condition: Record<string, string> = mayReplace ? {} : { 'if-none-match': '*' };
  if (file.size <= PART_BYTES) {
    await put(targetOf(address), file, { ...type, ...condition }, signal, onProgress);
    return;
  }
  const headers = { ...type, 'x-amz-checksum-algorithm': 'CRC32' };
  const uploadId = textAt(await s3Xml('POST', address, { uploads: '' }, { headers }), 'UploadId');
  const partBytes = Math.max(PART_BYTES, Math.ceil(file.size / PARTS_MAX));
  try {
    const parts: string[] = [];
    for (let start = 0; start < file.size; start += partBytes) {
      const partNumber = `${parts.length + 1}`;
      const target = targetOf(address, { partNumber, uploadId });
      const part = file.slice(start, start + partBytes);
      const { etag, checksum } = await put(target, part, {}, signal, (sent) =>
        onProgress(start + sent),
      );
      parts.push(
        xml('Part', [
          xml('PartNumber', partNumber),
          xml('ETag', etag),
          xml('ChecksumCRC32', checksum),
        ]),
      );
    }
    await s3Xml(
      'POST',
      address,
      { uploadId },
      { headers: condition, body: xml('CompleteMultipartUpload', parts) },
    );
  } catch (error) {
    await s3('DELETE', address, { uploadId }).catch(() => null);
    throw error;
  }
}

async function put(
  target: string,
  blob: Blob,
  headers: Record<string, string>,
  signal: AbortSignal,
  onProgress: Upload['onProgress'],
) {
  const bytes = new Uint8Array(await blob.arrayBuffer());
  const checksum = crc32Of(bytes);
  for (let attempt = 1; ; attempt += 1) {
    signal.throwIfAborted();
    try {
      const all = { ...headers, ...browserHeader(), 'x-amz-checksum-crc32': checksum };
      return { etag: await send(target, bytes, all, signal, onProgress), checksum };
    } catch (error) {
      if (attempt === ATTEMPTS_MAX || !hasCode(error, RETRYABLE)) throw error;
      await new Promise((resolve) => setTimeout(resolve, 250 * 2 ** attempt));
    }
  }
}

/** Sends a PUT and returns the ETag. Uses XHR because `fetch` reports no upload progress. */
function send(
  target: string,
  bytes: Uint8Array<ArrayBuffer>,
  headers: Record<string, string>,
  signal: AbortSignal,
  onProgress: Upload['onProgress'],
): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open('PUT', urlOfCall(target));
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
    signal.onabort = () => request.abort();
    request.upload.onprogress = ({ loaded }) => onProgress(loaded);
    request.onloadend = () => {
      if (request.status === 200) resolve(request.getResponseHeader('etag') ?? '');
      else
        reject(
          request.status === 0 ? unreachable() : refusalOf(request.status, request.responseText),
        );
    };
    request.send(bytes);
  });
}
