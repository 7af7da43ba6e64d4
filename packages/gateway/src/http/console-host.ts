import type { IncomingMessage } from 'node:http';

import { accountOf } from '@azimuth/common';
import type { ConsoleHost } from '@azimuth/console';
import { ANONYMOUS } from '@azimuth/iam';
import { parseRequestHead } from '@azimuth/s3-protocol';
import type { RequestHead } from '@azimuth/s3-protocol';

import { clientFacts } from './client-facts';
import { AdmissionTicket } from './limits/admission';
import type { Pipeline, PipelineOptions } from './pipeline';

export function consoleHostOf(pipeline: Pipeline, options: PipelineOptions): ConsoleHost {
  const { requestIds, queryApi, trustedProxies, admission, clock } = options;
  const clientOf = (request: IncomingMessage) =>
    clientFacts(request, headOf(request).headers, trustedProxies);
  return {
    clientOf,
    forward: (request, response, session) => pipeline.serve(request, response, false, session),
    async charge(principal) {
      const ticket = new AdmissionTicket(admission, new AbortController().signal);
      try {
        ticket.admitControl(principal);
        await admission.scheduler.yield(accountOf(ticket.sender));
      } finally {
        ticket.release();
      }
    },
    takeSlice: (request) => admission.scheduler.yield(clientOf(request).sourceIp),
    async callSts(request, form, signal) {
      const head = headOf(request);
      const { headers, query } = head;
      const { status, body } = await queryApi.serve({
        requestId: requestIds.next(),
        head,
        body: { readInto: async (sink) => sink(Buffer.from(form.toString())) },
        facts: { nowMs: clock.wallMs(), headers, query, signature: null, ...clientOf(request) },
        notes: {},
        signal,
        onAction: () => undefined,
        onCaller: () => undefined,
      });
      return { status, document: body?.kind === 'xml' ? body.document : '' };
    },
    audit(request, { operation, principal, errorCode }) {
      options.onServed({
        request,
        requestId: requestIds.next(),
        head: headOf(request),
        operation,
        principal: principal ?? ANONYMOUS,
        signature: null,
        client: clientOf(request),
        notes: { service: 'signin', parameters: {}, ...(errorCode !== undefined && { errorCode }) },
        result: null,
        durationMs: 0,
        turnAroundMs: 0,
        receivedBytes: 0,
        sentBytes: 0,
      });
    },
  };
}

/** Builds a request head with only the headers that policy conditions and auditing need. */
function headOf({ headers }: IncomingMessage): RequestHead {
  const known = Object.entries(headers)
    .filter(([name]) => /^(?:user-agent|x-forwarded-(?:for|proto))$/.test(name))
    .flatMap(([name, value]) => [name, String(value)]);
  return parseRequestHead(
    { method: 'POST', url: '/', rawHeaders: ['host', 'console', ...known] },
    [],
  );
}
