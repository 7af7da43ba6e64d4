/**
 * Each gateway knows only its own requests. So each one lists its address in `root`, and answers
 * questions about them on its S3 port. The root key seals both questions and answers.
 */
import { Documents } from '@azimuth/cluster-client';
import type { DocumentAccess } from '@azimuth/cluster-client';
import {
  formatAddress,
  getOrAdd,
  mapLimited,
  sealText,
  secureBytes,
  sendHttp,
  StoreError,
  tryOpenText,
} from '@azimuth/common';
import type { Job } from '@azimuth/runtime';

import type { ClusterAccess } from '../cluster-access';
import type { Answers, AskWorkers, Question } from './request-questions';

export const PEER_PATH = '/_azimuth/peer';
const QUESTION = 'gateway-question';
const ANSWER_TIMEOUT_MS = 1_000;
const ANSWER_BYTES_MAX = 8 * 1024 * 1024;
const PEERS_IN_PARALLEL = 32;
/** A question may be as old as a signature, because that much is allowed between two clocks. */
const QUESTION_AGE_MS_MAX = 15 * 60_000;
/** A gateway that is only cut off lists itself again. */
const FORGET_AFTER_MS = 10 * 60_000;
const SILENT_PAUSE_MS = 3_000;

interface GatewayAddress {
  readonly host: string;
  readonly port: number;
}

interface Envelope {
  readonly question: Question;
  readonly nonce: string;
  readonly timeMs: number;
}

function directoryOf(access: DocumentAccess): Documents<GatewayAddress> {
  return new Documents(access, 'gateway');
}

/** The job of a gateway that keeps it in the list. It writes only when its entry is wrong. */
export function listGatewayJob(access: DocumentAccess, nodeId: string, own: GatewayAddress): Job {
  const directory = directoryOf(access);
  const isOwn = (other?: GatewayAddress): boolean =>
    other?.host === own.host && other.port === own.port;
  return {
    name: 'gateway-address',
    intervalMs: 60_000,
    retryMs: 1_000,
    async run() {
      const listed = directory.all();
      if (isOwn(listed.get(nodeId))) return;
      // An earlier gateway at this address would count each request twice.
      for (const [name, address] of listed)
        if (isOwn(address)) await directory.update(name, () => null);
      await directory.update(nodeId, () => own);
    },
  };
}

/** Returns the sealed answer to a sealed question; null unless a holder of the key asks it now. */
export async function answerPeer(
  askWorkers: AskWorkers,
  rootKey: Buffer,
  sealed: string,
  nowMs: number,
) {
  const text = tryOpenText(rootKey, QUESTION, sealed);
  if (text === null) return null;
  const { question, nonce, timeMs } = JSON.parse(text) as Envelope;
  if (Math.abs(nowMs - timeMs) > QUESTION_AGE_MS_MAX) return null;
  const answer = await askWorkers(question);
  return sealText(rootKey, `gateway-answer:${nonce}`, JSON.stringify(answer));
}

/** By gateway: when it has failed first and last, without an answer in between. */
const silences = new WeakMap<object, Map<string, { sinceMs: number; lastMs: number }>>();

/** Asks all gateways. The answer of one that is silent is null. */
export function askGateways<Kind extends Question['kind']>(
  cluster: ClusterAccess,
  questionFor: (nodeId: string) => Question & { readonly kind: Kind },
): Promise<(readonly [nodeId: string, answer: Answers[Kind] | null])[]> {
  const { clock, view } = cluster;
  const directory = directoryOf(cluster);
  const silent = getOrAdd(silences, view, () => new Map());
  return mapLimited([...directory.all()], PEERS_IN_PARALLEL, async ([nodeId, address]) => {
    const { sinceMs = clock.monotonicMs(), lastMs = -Infinity } = silent.get(nodeId) ?? {};
    if (clock.monotonicMs() < lastMs + SILENT_PAUSE_MS) return [nodeId, null] as const;
    const answer = (await ask(cluster, address, questionFor(nodeId))) as Answers[Kind] | null;
    silent.delete(nodeId);
    if (answer !== null) return [nodeId, answer] as const;
    if (clock.monotonicMs() < sinceMs + FORGET_AFTER_MS)
      silent.set(nodeId, { sinceMs, lastMs: clock.monotonicMs() });
    else void directory.update(nodeId, () => null).catch(() => null);
    return [nodeId, null] as const;
  });
}

async function ask(
  { rootKey, network, clock }: ClusterAccess,
  { host, port }: GatewayAddress,
  question: Question,
): Promise<unknown> {
  if (rootKey === null) return null;
  const nonce = secureBytes(16).toString('hex');
  const envelope: Envelope = { question, nonce, timeMs: clock.wallMs() };
  const url = `http://${formatAddress({ host, port })}${PEER_PATH}`;
  const answer = await sendHttp(url, {
    method: 'POST',
    // Without a dot, it is never the host of a bucket.
    headers: { host: 'gateway' },
    body: Buffer.from(sealText(rootKey, QUESTION, JSON.stringify(envelope))),
    timeoutMs: ANSWER_TIMEOUT_MS,
    answerBytesMax: ANSWER_BYTES_MAX,
    network,
    clock,
  }).catch((error: unknown) => {
    if (error instanceof StoreError) return null;
    throw error;
  });
  const text = answer && tryOpenText(rootKey, `gateway-answer:${nonce}`, answer.body.toString());
  return JSON.parse(text ?? 'null');
}
