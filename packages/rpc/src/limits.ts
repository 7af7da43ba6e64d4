/** Size limit of a message in either direction. Batches (`FRAMES_BYTES_MAX`) stay well below. */
export const MESSAGE_BYTES_MAX = 64 * 1024 * 1024;

/** Timeout of a TLS handshake. A client that reconnects doubles it each time it expires. */
export const CONNECT_TIMEOUT_MS = 2_000;

/**
 * Interval and timeout of keepalive pings, which detect a frozen or partitioned peer within their
 * sum. The timeout allows for a long pause of a busy event loop, which must not look like a dead
 * peer. A connection without an active call is not pinged until the next call begins.
 */
export const KEEPALIVE_INTERVAL_MS = 700;
export const KEEPALIVE_TIMEOUT_MS = 1_500;

/** The server's ping interval. Long, as it only reaps dead clients; clients detect failures. */
export const SERVER_KEEPALIVE_INTERVAL_MS = 30_000;

/**
 * How many bytes a peer may send before we read them, per stream and per connection. With the
 * HTTP/2 default of 64 KiB (RFC 9113, section 6.9.2), a connection reaches 65 MB/s at 1 ms
 * round-trip time, a message with a few small objects waits for a round trip, and every 32 KiB
 * cause a window update.
 */
export const RECEIVE_WINDOW_BYTES = 4 * 1024 * 1024;

/** The first and the longest delay between the connection attempts of a channel. */
export const CHANNEL_BACKOFF = { baseMs: 50, maxMs: 1_000 };

/** A channel that stays unconnected for this long is replaced: gRPC's MIN_CONNECT_TIMEOUT. */
export const CHANNEL_TIMEOUT_MS = 20_000;

/** How long a closing server lets its open calls finish. */
export const CLOSE_GRACE_MS = 200;

const DAY_MS = 24 * 3_600_000;
export const AUTHORITY_LIFETIME_MS = 3_650 * DAY_MS;
export const CERTIFICATE_LIFETIME_MS = 825 * DAY_MS;
