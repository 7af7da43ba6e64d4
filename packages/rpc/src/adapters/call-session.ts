import type { ServerHttp2Session } from 'node:http2';

/** The connection of a call. grpc-js does not offer it, so this takes it from the internals. */
export function sessionOf(call: object): ServerHttp2Session | undefined {
  const { call: inner } = call as {
    readonly call?: { readonly stream?: { readonly session?: ServerHttp2Session } };
  };
  return inner?.stream?.session;
}
