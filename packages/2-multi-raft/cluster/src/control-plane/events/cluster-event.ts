import type { MoveReason } from '@flotilla/routing';
import type { PeerEvent } from '../../host/peers/peer-network.js';
import type { LifecyclePhase } from './lifecycle.js';

/** Events of the local groups. */
type GroupEvent =
  /** This node opened a replica of the group. */
  | { readonly name: 'group.added'; readonly group: number }
  /** This node dropped its replica of the group. */
  | { readonly name: 'group.removed'; readonly group: number }
  /** A group stopped by itself: its state machine threw, or an invariant was violated. */
  | { readonly name: 'group.stopped'; readonly group: number; readonly error: string }
  /** A replica that had stopped runs again, from its own snapshot or checkpoint. */
  | { readonly name: 'group.reopened'; readonly group: number }
  /** A replica that had stopped runs again, with the state of a peer in the place of its own. */
  | { readonly name: 'group.rebuilt'; readonly group: number }
  /** The folder of a replica was renamed to `path`, since its files may not be the replica's own. Delete it by hand. */
  | { readonly name: 'group.files_kept'; readonly group: number; readonly path: string }
  /** The group has another leader. `leader` is 0 while none is known. */
  | { readonly name: 'leader.changed'; readonly group: number; readonly leader: number; readonly term: number }
  /** A membership change of the nodes in `target` was applied. `peers` are the voters after it. */
  | {
      readonly name: 'conf_change.applied';
      readonly group: number;
      readonly type: 'simple' | 'joint' | 'leave-joint';
      /** Ids that the change names. */
      readonly target: readonly number[];
      /** Voters after it, ascending. */
      readonly peers: readonly number[];
    }
  /** A peer has received a snapshot of the group. */
  | { readonly name: 'snapshot.sent'; readonly group: number; readonly peer: number }
  /** The group has begun to refuse its heaviest writers, so that a peer which gets its snapshot can catch up. */
  | { readonly name: 'snapshot.commands_slowed'; readonly group: number }
  /** A snapshot did not reach the peer. It will be sent again. */
  | { readonly name: 'snapshot.failed'; readonly group: number; readonly peer: number; readonly error: string };

/** Events of the node as a whole. */
type NodeEvent =
  /** The node entered another phase, such as `joining`, `ready` or `failed`. */
  | { readonly name: 'lifecycle.changed'; readonly phase: LifecyclePhase; readonly detail: string }
  /** The data folder is a copy, and may be an old one. The node does not vote until the members in `reason` answer. */
  | { readonly name: 'storage.copied'; readonly reason: string }
  /** The node could not save its view of the cluster to disk. */
  | { readonly name: 'catalog.save_failed'; readonly error: string }
  /**
   * The disk has no room for the log: nothing is acknowledged, and leadership moves away, until `storage.room`.
   * `worker` is always 0.
   */
  | { readonly name: 'storage.full'; readonly worker: number; readonly error: string }
  /** A stored snapshot or the log was found damaged, and was written anew from memory. The disk may be failing. */
  | { readonly name: 'storage.renewed'; readonly damage: string }
  /** The same, but `error` has prevented the renewal. It is tried again. Avoid a restart of this node until then. */
  | { readonly name: 'storage.damaged'; readonly damage: string; readonly error: string }
  /** The disk has room again, and the node continues. */
  | { readonly name: 'storage.room'; readonly worker: number };

/** Changes of the cluster epoch. */
type EpochEvent =
  /** This node acquired group 0's leadership, and its bump was applied. */
  | { readonly name: 'epoch.bumped'; readonly epoch: number }
  /** The catalog could not be written. The epoch in memory has still advanced. */
  | { readonly name: 'epoch.persist_failed'; readonly epoch: number; readonly error: string };

/** The progress of founding a cluster. */
type FoundingEvent =
  /** A seed waits for the cluster to be founded. Emitted whenever the reason changes. */
  | { readonly name: 'founding.waiting'; readonly reason: string }
  /** This node founded a cluster, and will remember it. */
  | { readonly name: 'founding.founded'; readonly clusterId: string; readonly forced: boolean };

/** The progress of a node that joins a cluster. */
type JoinEvent =
  /** The node begins to join a cluster through its seeds. */
  | { readonly name: 'join.started'; readonly seeds: readonly string[] }
  /** The node waits before its next attempt to join. */
  | { readonly name: 'join.backoff'; readonly attempt: number; readonly delayMs: number }
  /** No seed admitted the node in this attempt. */
  | { readonly name: 'join.attempt_failed'; readonly attempt: number; readonly error: string }
  /** A seed named the leader of group 0, which is asked next. */
  | { readonly name: 'join.redirect'; readonly from: string; readonly to: string }
  /** The attempt was redirected too often. */
  | { readonly name: 'join.redirect_refused'; readonly redirects: number }
  /** A seed did not answer. */
  | { readonly name: 'join.seed_unreachable'; readonly address: string }
  /** The node cannot reach the leader of group 0, and asks a member to forward its request. */
  | { readonly name: 'join.forward_asked'; readonly by: string }
  /** The node has become a member. */
  | { readonly name: 'join.joined'; readonly nodes: number; readonly groups: number };

/** Events of members, and of the learners of groups that this node leads. */
type MembershipEvent =
  /** A learner has caught up, and was proposed as a voter. */
  | {
      readonly name: 'learner.promotion_proposed';
      readonly group: number;
      readonly learner: number;
      readonly index: number;
    }
  /** The promotion of a learner failed, and will be retried. */
  | {
      readonly name: 'learner.promotion_deferred';
      readonly group: number;
      readonly learner: number;
      readonly error: string;
    }
  /** The leader of group 0 removed an unreachable node that had lost its address to the node `owner`. */
  | { readonly name: 'member.stray_removed'; readonly node: number; readonly owner: number }
  /** The cluster was full, so the leader of group 0 removed a server that was long dead and held nothing. */
  | { readonly name: 'member.dead_removed'; readonly node: number }
  /** The node must not lead. `reason` is `operator`, `slow-disk` or `freezes`. */
  | { readonly name: 'member.cordoned'; readonly node: number; readonly reason: string }
  /** The node may lead again. */
  | { readonly name: 'member.uncordoned'; readonly node: number };

/** Events of the rebalancer. */
type RebalancerEvent =
  /**
   * A sweep moved replicas, or had another outcome than the previous one. `remark` explains missing or delayed moves.
   */
  | { readonly name: 'rebalancer.swept'; readonly outcome: string; readonly moves: number; readonly remark: string }
  /** An operator has paused all moves, also repairs. */
  | { readonly name: 'rebalancer.paused' }
  /** An operator has ended the pause of moves. */
  | { readonly name: 'rebalancer.resumed' }
  /** A move of a replica was decided. */
  | {
      readonly name: 'rebalancer.move';
      readonly group: number;
      /** 0: the group gains a replica. */
      readonly from: number;
      /** 0: the group loses a replica. */
      readonly to: number;
      readonly reason: MoveReason;
    };

/** The steps of a split. Every node reports those that it sees in group 0, and its own failures. */
type SplitEvent =
  /**
   * A split into the new group `child` began or ended. `vshards` is the number of vShards that leave, or 0 if keyspaces
   * do.
   */
  | {
      readonly name: 'split.begun' | 'split.ended';
      readonly group: number;
      readonly child: number;
      readonly vshards: number;
    }
  /** A step of a split failed on this node and will be retried. */
  | { readonly name: 'split.deferred'; readonly group: number; readonly error: string };

/** The steps of a repair on the node that carries it out. */
type RepairEvent =
  /** This node began or finished the repair of a group that had lost its majority. */
  | { readonly name: 'repair.begun' | 'repair.ended'; readonly group: number }
  /** A step of a repair failed and will be retried. */
  | { readonly name: 'repair.deferred'; readonly group: number; readonly error: string };

/** What goes wrong with the effects and messages of typed machines. `key` is empty for the instance without one. */
type OutboxEvent =
  /**
   * An attempt of an effect threw or timed out on this member. `error` has the stack and the causes. Unless it is
   * `final`, another attempt follows.
   */
  | {
      readonly name: 'effect.failed';
      readonly machine: string;
      readonly key: string;
      readonly effect: string;
      readonly id: string;
      readonly attempt: number;
      readonly final: boolean;
      readonly error: string;
    }
  /** An effect was parked, because the members that ran it kept dying. It waits until somebody retries or drops it. */
  | {
      readonly name: 'effect.parked';
      readonly machine: string;
      readonly key: string;
      readonly effect: string;
      readonly id: string;
    }
  /** An effect succeeded with a result that cannot be stored as it is. `reason` says what its `done` command gets. */
  | {
      readonly name: 'effect.result_changed';
      readonly machine: string;
      readonly key: string;
      readonly effect: string;
      readonly id: string;
      readonly reason: string;
    }
  /**
   * The command of a message threw in this receiver. `error` has the stack. It is `handled` if the sender named a
   * `failed` command.
   */
  | {
      readonly name: 'message.refused';
      readonly machine: string;
      readonly key: string;
      readonly command: string;
      readonly id: string;
      readonly handled: boolean;
      readonly error: string;
    }
  /**
   * The command of a timer has thrown, or is missing from the code. `kept` says whether the timer is kept as failed
   * work, so that it can be retried.
   */
  | {
      readonly name: 'timer.failed';
      readonly machine: string;
      readonly key: string;
      readonly command: string;
      readonly id: string;
      readonly kept: boolean;
      readonly error: string;
    }
  /**
   * A command or a query of a tenant has run for over a second. A function gets one such event a minute, and `skipped`
   * counts those that were left out before it.
   */
  | {
      readonly name: 'tenant.slow_call';
      readonly database: string;
      readonly key: string;
      readonly function: string;
      readonly ms: number;
      readonly skipped: number;
    }
  /** An error of SQLite has ended a command or a query of a tenant. It is limited as `tenant.slow_call` is. */
  | {
      readonly name: 'tenant.sql_error';
      readonly database: string;
      readonly key: string;
      readonly function: string;
      readonly error: string;
      readonly skipped: number;
    }
  /** A tenant that this member leads was created or replaced from a file or a backup. */
  | { readonly name: 'tenant.replaced'; readonly database: string; readonly key: string }
  /** A tenant that this member leads was removed. */
  | { readonly name: 'tenant.removed'; readonly database: string; readonly key: string }
  /** A client has told this member that its backup is complete. */
  | { readonly name: 'backup.completed' };

/** A structured event of a node. Names and fields are stable, and fields are only ever added. */
export type ClusterEvent =
  | GroupEvent
  | NodeEvent
  | PeerEvent
  | MembershipEvent
  | RebalancerEvent
  | SplitEvent
  | RepairEvent
  | OutboxEvent
  | EpochEvent
  | JoinEvent
  | FoundingEvent;

/** Names of all events. */
export type ClusterEventName = ClusterEvent['name'];

/** Receives events in the turn in which they happen. Must not throw or block. */
export type ClusterEventListener = (event: ClusterEvent) => void;
