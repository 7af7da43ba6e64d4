import type { ChannelOptions } from '@grpc/grpc-js';

import {
  CHANNEL_BACKOFF,
  KEEPALIVE_TIMEOUT_MS,
  MESSAGE_BYTES_MAX,
  RECEIVE_WINDOW_BYTES,
  SERVER_KEEPALIVE_INTERVAL_MS,
} from '../limits';

const SHARED_CHANNEL_OPTIONS: ChannelOptions = {
  'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MS,
  'grpc.max_receive_message_length': MESSAGE_BYTES_MAX,
  'grpc.max_send_message_length': MESSAGE_BYTES_MAX,
  // We retry above gRPC. Its own retries would only make grpc-js copy all sent data.
  'grpc.enable_retries': 0,
  'grpc.enable_channelz': 0,
  'grpc.service_config_disable_resolution': 1,
};

export const SERVER_CHANNEL_OPTIONS: ChannelOptions = {
  ...SHARED_CHANNEL_OPTIONS,
  'grpc.keepalive_time_ms': SERVER_KEEPALIVE_INTERVAL_MS,
};

export const CLIENT_CHANNEL_OPTIONS: ChannelOptions = {
  ...SHARED_CHANNEL_OPTIONS,
  // grpc-js offers the receive window as an option only on clients.
  'grpc-node.flow_control_window': RECEIVE_WINDOW_BYTES,
  // Even without retries, grpc-js buffers a call's sent messages until the first response, which a
  // Raft stream never gets. Keep that buffer small: each message pins a slab of Node's buffer pool.
  'grpc.per_rpc_retry_buffer_size': 4_096,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_http_proxy': 0,
  // A restarted pod has a new address. By default, grpc-js keeps the old one for 30 s.
  'grpc.dns_min_time_between_resolutions_ms': 500,
  'grpc.initial_reconnect_backoff_ms': CHANNEL_BACKOFF.baseMs,
  'grpc.min_reconnect_backoff_ms': CHANNEL_BACKOFF.baseMs,
  'grpc.max_reconnect_backoff_ms': CHANNEL_BACKOFF.maxMs,
  // TLS needs a name, but peers are dialed by IP. The certificate's URI proves their identity.
  'grpc.ssl_target_name_override': 'azimuth.internal',
};
