import { sendHttp } from '@azimuth/common';
import type { NetworkContext } from '@azimuth/common';

import { BROKER_TIMEOUT_MS, credentialsOf, MessageRefused } from './broker';
import type { Broker, BrokerAddress } from './broker';

const FINAL_STATUSES = [400, 413, 415, 422];
/** Most response bytes to read. Beyond that we close the connection, and go by the status code. */
const RESPONSE_BYTES_MAX = 64 * 1024;

/** POSTs each message. `USER:PASSWORD@` in the URL is basic authentication, `:TOKEN@` a bearer. */
export function connectWebhook(
  { url }: BrokerAddress,
  { network, clock }: NetworkContext,
): Promise<Broker> {
  const { username, password } = credentialsOf(url);
  const authorization =
    username === ''
      ? `Bearer ${password}`
      : `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
  const publish: Broker['publish'] = async ({ id, body }) => {
    const { status } = await sendHttp(url.origin + url.pathname + url.search, {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        'idempotency-key': id,
        'user-agent': 'azimuth',
        ...(username + password !== '' && { authorization }),
      },
      body: Buffer.from(body),
      timeoutMs: BROKER_TIMEOUT_MS,
      responseBytesMax: RESPONSE_BYTES_MAX,
      ignoresResponseBody: true,
      network,
      clock,
    });
    if (status >= 200 && status < 300) return;
    const reason = `the webhook returned ${status}`;
    throw FINAL_STATUSES.includes(status) ? new MessageRefused(reason) : new Error(reason);
  };
  return Promise.resolve({ publish, close: () => undefined });
}
