import type { ChannelOptions } from '@grpc/grpc-js';

import { RECEIVE_WINDOW_BYTES } from './receive-window';

/**
 * The size limit of one message in either direction. Batches stay well below it (see
 * `FRAMES_BYTES_MAX`).
 */
export const MESSAGE_BYTES_MAX = 64 * 1024 * 1024;

/** A first connection attempt fails when its TLS handshake takes longer. The peer may be frozen. */
export const CONNECT_TIMEOUT_MS = 2_000;

/**
 * A peer that is frozen, or whose packets are lost, does not close its connections. Pings detect
 * it, at the latest after the interval plus the timeout. The timeout allows for a long pause of a
 * busy event loop, which must not look like a dead peer. A connection without an active call is not
 * pinged until the next call begins.
 */
export const KEEPALIVE_INTERVAL_MS = 700;
export const KEEPALIVE_TIMEOUT_MS = 1_500;

const SHARED_CHANNEL_OPTIONS: ChannelOptions = {
  'grpc.keepalive_time_ms': KEEPALIVE_INTERVAL_MS,
  'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MS,
  'grpc.max_receive_message_length': MESSAGE_BYTES_MAX,
  'grpc.max_send_message_length': MESSAGE_BYTES_MAX,
  // With retries enabled, grpc-js copies all sent data for retries that never happen on our
  // streams. Higher layers decide about retries, by command id.
  'grpc.enable_retries': 0,
  'grpc.enable_channelz': 0,
  'grpc.service_config_disable_resolution': 1,
};

/**
 * The client's pings detect a silent peer soon enough for both sides. The server's pings only free
 * the resources of clients that are gone.
 */
const SERVER_KEEPALIVE_INTERVAL_MS = 30_000;

export const SERVER_CHANNEL_OPTIONS: ChannelOptions = {
  ...SHARED_CHANNEL_OPTIONS,
  'grpc.keepalive_time_ms': SERVER_KEEPALIVE_INTERVAL_MS,
};

export const CLIENT_CHANNEL_OPTIONS: ChannelOptions = {
  ...SHARED_CHANNEL_OPTIONS,
  // This option exists only on clients.
  'grpc-node.flow_control_window': RECEIVE_WINDOW_BYTES,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_http_proxy': 0,
  // A restarted pod has a new address. By default, grpc-js keeps the old one for 30 s.
  'grpc.dns_min_time_between_resolutions_ms': 500,
  'grpc.initial_reconnect_backoff_ms': 50,
  'grpc.min_reconnect_backoff_ms': 50,
  'grpc.max_reconnect_backoff_ms': 1_000,
  // Peers are addressed by IP, but TLS needs a name. The URI in the certificate proves the identity
  // instead.
  'grpc.ssl_target_name_override': 'azimuth.internal',
};
