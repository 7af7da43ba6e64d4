import { WatchLog } from '@azimuth/common';
import { serialOf } from '@azimuth/records';
import type { Command, Epoch, History, RecoverArgs, RootCommandName } from '@azimuth/records';

import { requireApplyVersion } from '../require-apply-version';
import { handlerOf } from '../command-context';
import type { CommandContext } from '../command-context';
import type { Counters } from '../counters';
import type { CheckedStore } from '../engine/checked-store';
import type { CommandSet } from '../group-state-machine';
import { BUCKET_COMMANDS } from './bucket-commands';
import { clampTimestamps } from './clamp-timestamps';
import { CLUSTER_COMMANDS } from './cluster-commands';
import { commitIdentities, reencryptSecrets } from './commit-identities';
import { epochsAfter } from './epochs';
import { saveGroupCheck, withChecks } from './group-checks';
import { GROUP_COMMANDS } from './group-commands';
import { recoverRoot } from './recover-root';
import { RootState } from './root-state';
import type { RootHandlers } from './root-state';
import { beginRewind, beginScan, saveScan } from './scan-commands';
import { TOPOLOGY_COMMANDS } from './topology-commands';
import { WINDOW_COMMANDS } from './window-commands';

const TOPOLOGY: Pick<RootHandlers, keyof typeof TOPOLOGY_COMMANDS> = TOPOLOGY_COMMANDS;

const HANDLERS: RootHandlers = {
  ...CLUSTER_COMMANDS,
  ...TOPOLOGY,
  ...GROUP_COMMANDS,
  ...BUCKET_COMMANDS,
  ...WINDOW_COMMANDS,
  RegisterNode: withChecks(TOPOLOGY.RegisterNode),
  SetNodeState: withChecks(TOPOLOGY.SetNodeState),
  SetDiskState: withChecks(TOPOLOGY.SetDiskState),
  SaveGroupCheck: saveGroupCheck,
  CommitIdentities: commitIdentities,
  Reseal: reencryptSecrets,
  BeginBucketScan: beginScan,
  BeginRewind: beginRewind,
  SaveBucketScan: saveScan,
};

export class RootCommandSet implements CommandSet {
  readonly state: RootState;
  readonly watchLog = new WatchLog();
  /**
   * The root log's recent terms (`epochs`) and applied index, which peers compare to detect a
   * rollback. Always update both at once: a mismatched pair would look like a diverged log.
   */
  history: History = { epochs: [], index: 0 };
  #nowMs: number | undefined;

  constructor(records: CheckedStore, counters: Counters) {
    this.state = new RootState(records, counters, this.watchLog);
  }

  enter(entry: Pick<Epoch, 'term' | 'index'>, command: Command | undefined, nowMs: number): void {
    this.state.entryIndex = serialOf(entry);
    this.#nowMs = nowMs;
    const before = this.state.epochs();
    const after = epochsAfter(before, entry, command, nowMs);
    if (after !== before) this.state.put('epochs', '', after);
  }

  execute({ name, args }: Command, context: CommandContext): unknown {
    const handler = handlerOf(HANDLERS, 'command', name as RootCommandName);
    return handler(this.state, args as never, context);
  }

  stepBack(nowMs: number): void {
    clampTimestamps(this.state, nowMs);
  }

  recover(args: RecoverArgs, nowMs: number): void {
    recoverRoot(this.state, args, nowMs);
  }

  async load(index: number, nowMs: number): Promise<void> {
    await this.state.load();
    requireApplyVersion(this.state.settings()?.applyVersion);
    this.history = { epochs: this.state.epochs(), index, timeMs: nowMs };
  }

  afterApply(index: number): void {
    this.history = { epochs: this.state.epochs(), index, timeMs: this.#nowMs };
    this.watchLog.wake();
  }
}
