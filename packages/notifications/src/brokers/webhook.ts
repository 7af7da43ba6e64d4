import { BROKER_TIMEOUT_MS, credentialsOf, MessageRefused } from './broker';
import type { Broker, BrokerAddress } from './broker';

const FINAL_STATUSES = [400, 413, 415, 422];

/** POSTs each message. `USER:PASSWORD@` in the URL is basic authentication, `:TOKEN@` a bearer. */
export function connectWebhook({ url }: BrokerAddress): Promise<Broker> {
  const { username, password } = credentialsOf(url);
  const authorization =
    username === ''
      ? `Bearer ${password}`
      : `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
  const publish: Broker['publish'] = async ({ id, body }) => {
    const response = await fetch(url.origin + url.pathname + url.search, {
      method: 'POST',
      headers: {
        'content-type': 'application/json',
        'idempotency-key': id,
        ...(username + password !== '' && { authorization }),
      },
      body,
      redirect: 'error',
      signal: AbortSignal.timeout(BROKER_TIMEOUT_MS),
    });
    await response.body?.cancel();
    if (response.ok) return;
    const reason = `the webhook answered ${response.status}`;
    throw FINAL_STATUSES.includes(response.status) ? new MessageRefused(reason) : new Error(reason);
  };
  return Promise.resolve({ publish, close: () => undefined });
}
