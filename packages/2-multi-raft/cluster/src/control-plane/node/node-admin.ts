import {
  check,
  checkOptionNames,
  checkOptions,
  FLAG,
  LIST,
  SIGNAL,
  unexpectedResponse,
  WHOLE,
} from '@flotilla/errors/internal';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import { checkChange, checkedProposal } from '../../host/options/argument-checks.js';
import type { MigrationResult, ReplicationFactorOptions, SplitOptions, SplitResult } from '../admin/manual-moves.js';
import type { RepairOptions, RepairResult } from '../admin/repair-commands.js';
import type { Handover } from '../leaders/leadership-handover.js';
import type { Members } from '../members/members.js';
import type { MetadataProposed } from '../metadata/metadata-result.js';
import type { NodeLifecycle } from './node-lifecycle.js';
import type { SweepReport } from '../rebalancer/sweep-report.js';
import type { SweepOptions } from '../rebalancer/sweeper.js';
import { NodeGroups } from './node-groups.js';

/** The API of group 0. */
export interface MetadataApi {
  /**
   * Commits an opaque user command in group 0, through its leader wherever that is, and resolves after it was applied
   * there. Rejects with NotReady, NotLeader, LimitExceeded, or with an unknown outcome (ProposalOutcomeUnknown,
   * Timeout, ConnectionClosed).
   */
  propose(command: Uint8Array, options?: WaitOptions): Promise<MetadataProposed>;
}

/** The part of a `ClusterNode` that changes the cluster: its members, its leaders and the places of its replicas. */
export abstract class NodeAdmin extends NodeGroups {
  readonly #lifecycle: NodeLifecycle;

  /** @internal */
  protected constructor(lifecycle: NodeLifecycle) {
    super(lifecycle);
    this.#lifecycle = lifecycle;
  }

  /** Commands of group 0. */
  get metadata(): MetadataApi {
    return {
      propose: async (command, options) => {
        const own = checkedProposal(command, options);
        const { index, term, value } = await this.#lifecycle
          .requireWriter()
          .control.metadata.propose({ kind: 'user', command: own }, options);
        return { index, term, result: value };
      },
    };
  }

  /** Nodes and replicas: list, add, remove, replace. Through group 0's leader, wherever that is. */
  get members(): Members {
    return this.#lifecycle.requireMember().admin.members;
  }

  /** Transfers the leadership of a group to a voter, once that has caught up. Resolves when the voter leads. */
  async transfer(group: number, to: number, options: WaitOptions = {}): Promise<void> {
    check('group', group, WHOLE);
    check('to', to, WHOLE);
    checkChange('transfer', options);
    return this.#lifecycle.requireMember().admin.moves.transfer(group, to, options);
  }

  /**
   * Runs a sweep of the rebalancer now, on group 0's leader. Resolves once the moves are decided. Rejects with
   * NotReady or NotLeader.
   */
  async rebalance(options: SweepOptions & WaitOptions = {}): Promise<SweepReport> {
    checkChange('rebalance', options, { dryRun: FLAG });
    const { dryRun = false, ...wait } = options;
    const [report] = await this.#lifecycle.requireMember().control.rebalancer.ask(dryRun ? 'dry-run' : 'sweep', wait);
    if (report !== undefined) return report;
    throw unexpectedResponse('the leader of group 0', 'the leader of group 0 answered without a report');
  }

  /**
   * Keeps the rebalancer from starting moves and splits, also repairs, until `resumeMoves`. Those under way go on.
   * Rejects as `rebalance` does.
   */
  async pauseMoves(options: WaitOptions = {}): Promise<void> {
    checkChange('pauseMoves', options);
    return this.#lifecycle.requireWriter().admin.moves.pause(true, options);
  }

  /** Ends the pause of moves, if there is one. Rejects as `pauseMoves` does. */
  async resumeMoves(options: WaitOptions = {}): Promise<void> {
    checkChange('resumeMoves', options);
    return this.#lifecycle.requireWriter().admin.moves.pause(false, options);
  }

  /**
   * Splits vShards off into a new group on the same voters; resolves when the split has ended. Rejects with
   * InvalidArgument, with NotReady while the group moves or splits, or as `rebalance` does.
   */
  async split(group: number, options: SplitOptions = {}): Promise<SplitResult> {
    checkChange('split', options, { vshards: LIST });
    return this.#lifecycle.requireWriter().admin.moves.split(group, options);
  }

  /**
   * Gives a vShard a group of its own, and moves one of its replicas to a node. Rejects as `split` does, or with
   * QuotaExceeded if it does not fit. A failure after the split has the outcome `unknown`.
   */
  async migrate(vshard: number, node: number, options: WaitOptions = {}): Promise<MigrationResult> {
    checkChange('migrate', options);
    return this.#lifecycle.requireWriter().admin.moves.migrate(vshard, node, options);
  }

  /**
   * Sets the number of voters of each data group, from 1 to 9. The groups follow one replica at a time. Rejects with
   * InvalidArgument if there are fewer servers, and with QuorumLost or UnsafeMembershipChange if a group could not
   * follow.
   */
  async setReplicationFactor(factor: number, options: ReplicationFactorOptions = {}): Promise<void> {
    checkChange('setReplicationFactor', options, { wait: FLAG });
    return this.#lifecycle.requireWriter().admin.moves.setReplicationFactor(factor, options);
  }

  /**
   * Continues each data group that lost its majority from its newest surviving replica, and takes the lost nodes out of
   * the cluster. Acknowledged writes may be lost. Resolves when the groups serve. Rejects with UnsafeMembershipChange
   * if a named group has a majority or a group has no replica left, and with QuorumLost if group 0 has no majority.
   */
  async repair(options: RepairOptions = {}): Promise<RepairResult> {
    checkOptionNames(options, ['signal', 'groups', 'dryRun', 'startLostGroupsEmpty', 'lostNodes']);
    checkOptions(options, { signal: SIGNAL, groups: LIST, dryRun: FLAG, startLostGroupsEmpty: FLAG, lostNodes: LIST });
    return this.#lifecycle.requireMember().admin.repairs.repair(options);
  }

  /** The last sweeps of the rebalancer that group 0's leader remembers, oldest first. Rejects as `rebalance` does. */
  async rebalanceLog(wait: WaitOptions = {}): Promise<readonly SweepReport[]> {
    return this.#lifecycle.requireMember().control.rebalancer.ask('log', wait);
  }

  /**
   * Moves all leadership to other voters. Call it before `stop` to avoid elections. Resolves when nothing more can
   * move, or after `timeoutMs` (default 5,000). Never rejects.
   */
  async handOver({ timeoutMs = 5_000 }: { readonly timeoutMs?: number } = {}): Promise<Handover> {
    const member = this.#lifecycle.refusal() === undefined ? this.#lifecycle.member : undefined;
    return (await member?.control.handOver(timeoutMs)) ?? { handedOver: [], kept: [] };
  }
}
