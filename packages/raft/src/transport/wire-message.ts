import { StoreError } from '@azimuth/common';
import type { WireMessage } from '@azimuth/rpc';

import type { Entry, Message } from '../core/message';
import type { GroupMessage } from './transport';

type WireType = WireMessage['type'];
/** The wire format for sending. Absent fields are zero. */
export type OutgoingMessage = Partial<WireMessage> & { group: string; type: WireType };

const WIRE_TYPES = {
  AppendEntries: 'APPEND_ENTRIES',
  AppendEntriesResponse: 'APPEND_ENTRIES_RESPONSE',
  PreVote: 'PRE_VOTE',
  PreVoteResponse: 'PRE_VOTE_RESPONSE',
  RequestVote: 'REQUEST_VOTE',
  RequestVoteResponse: 'REQUEST_VOTE_RESPONSE',
  Heartbeat: 'HEARTBEAT',
  HeartbeatResponse: 'HEARTBEAT_RESPONSE',
  TimeoutNow: 'TIMEOUT_NOW',
} as const satisfies Record<Exclude<Message['type'], 'InstallSnapshot'>, WireType>;
const CORE_TYPES = new Map<WireType, keyof typeof WIRE_TYPES>(
  Object.entries(WIRE_TYPES).map(([type, wire]) => [wire, type as keyof typeof WIRE_TYPES]),
);

/** Converts a message to its wire format. Rejects InstallSnapshot, which has its own RPC. */
export function encodeMessage({ group, message }: GroupMessage): OutgoingMessage {
  if (message.type === 'InstallSnapshot') {
    throw new StoreError('INVALID_ARGUMENT', { type: message.type });
  }
  const { type, ...fields } = message;
  return { group, type: WIRE_TYPES[type], ...fields } as OutgoingMessage;
}

/**
 * Validates and converts a received Raft message. Rejects numbers that are not safe integers, and
 * log entries with gaps, which would otherwise fail assertions later.
 *
 * @throws StoreError INVALID_ARGUMENT
 */
export function decodeMessage(wire: WireMessage): GroupMessage {
  const numbers = [wire.term, wire.prevLogIndex, wire.prevLogTerm, wire.leaderCommit];
  numbers.push(wire.matchIndex, wire.conflictIndex, wire.conflictTerm, wire.readContext);
  numbers.push(wire.lastLogIndex, wire.lastLogTerm, wire.rejoinNonce, wire.shortage, wire.applyLag);
  for (const value of numbers) requireCount(value);
  return { group: wire.group, message: decodeFields(wire) };
}

function decodeFields(wire: WireMessage): Message {
  const type = CORE_TYPES.get(wire.type);
  const { from, to, term, prevLogIndex, lastLogIndex, leaderCommit } = wire;
  const { readContext, rejoinNonce, shortage, applyLag } = wire;
  switch (type) {
    case 'AppendEntries': {
      const entries = decodeEntries(wire);
      const { prevLogTerm } = wire;
      return { type, from, to, term, prevLogIndex, prevLogTerm, entries, leaderCommit };
    }
    case 'AppendEntriesResponse': {
      const { success, matchIndex, conflictIndex, conflictTerm, logDamaged } = wire;
      const outcome = { success, matchIndex, conflictIndex, conflictTerm, logDamaged };
      return { type, from, to, term, prevLogIndex, rejoinNonce, ...outcome };
    }
    case 'PreVote':
    case 'RequestVote': {
      const { lastLogTerm, leadershipTransfer } = wire;
      return { type, from, to, term, lastLogIndex, lastLogTerm, leadershipTransfer };
    }
    case 'PreVoteResponse':
    case 'RequestVoteResponse':
      return { type, from, to, term, voteGranted: wire.voteGranted };
    case 'Heartbeat':
      return { type, from, to, term, leaderCommit, lastLogIndex, readContext, rejoinNonce };
    case 'HeartbeatResponse':
      return { type, from, to, term, readContext, rejoinNonce, shortage, applyLag };
    case 'TimeoutNow':
      return { type, from, to, term };
    case undefined:
      throw new StoreError('INVALID_ARGUMENT', { type: wire.type });
  }
}

function decodeEntries(wire: WireMessage): readonly Entry[] {
  for (const [position, entry] of wire.entries.entries()) {
    requireCount(entry.term);
    if (entry.index !== wire.prevLogIndex + 1 + position || entry.term > wire.term) {
      throw new StoreError('INVALID_ARGUMENT', { index: entry.index, term: entry.term });
    }
  }
  return wire.entries;
}

function requireCount(value: number): void {
  if (!Number.isSafeInteger(value) || value < 0)
    throw new StoreError('INVALID_ARGUMENT', { value });
}
