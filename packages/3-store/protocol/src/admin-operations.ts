import type { NodeReport } from '@flotilla/wire';
import { checked, CORDON_MS, FLAG, ID, IDS, optional, PINS, PUBLIC_KEY, type Shape } from './admin-fields.js';
import type { Operation } from './admin-row.js';
import type {
  AddedMemberReport,
  ErasureReport,
  MemberReport,
  MigrationReport,
  PointAnswer,
  RebalanceReport,
  RepairReport,
  SplitReport,
  StoreReport,
  VshardReport,
} from './admin-reports.js';
import { type PublicTokenKey, SUBJECT, TOKEN_KEY_NAME, type TokensReport } from './token-keys.js';

type Ids = readonly number[];

const SWEEP: Shape<RebalanceReport> = {
  at: 'number',
  times: 'number',
  outcome: 'text',
  remark: 'text',
  moves: [{ group: 'number', to: 'number', reason: 'text' }],
};

/**
 * The table of admin operations. The request type, the checks on both sides, the client's retries and timeouts, and the
 * type of the endpoint's handlers derive from it. It is a class so that each row holds its types beside its values.
 */
export class AdminOperations {
  /** The status of the asked node. Works without a leader. */
  readonly nodeStatus: Operation<object, NodeReport> = {
    action: 'asking for status',
    role: 'read-only',
    effect: 'read',
    result: {
      id: 'number',
      lifecycle: 'text',
      addresses: 'list',
      groups: [
        {
          group: 'number',
          leader: 'number',
          term: 'number',
          commitIndex: 'number',
          appliedIndex: 'number',
          vshardCount: 'number',
          voters: 'list',
          learners: 'list',
        },
      ],
      peers: [{ id: 'number', state: 'text', addresses: 'list' }],
    },
  };

  /** Size and revisions of each store on the asked node. */
  readonly stores: Operation<object, readonly StoreReport[]> = {
    action: 'asking for stores',
    role: 'read-only',
    effect: 'read',
    result: [{ group: 'number', revision: 'number', keys: 'number', bytes: 'number' }],
  };

  /** Requests by vShard on the asked node, with sizes for `groups`. */
  readonly vshards: Operation<{ groups: Ids }, readonly VshardReport[]> = {
    action: 'asking for vShards',
    role: 'read-only',
    effect: 'read',
    args: { groups: IDS },
    result: [{ vshard: 'number', requests: 'number', keys: 'number', bytes: 'number' }],
  };

  /** Nodes with their replicas, as the asked node knows them. */
  readonly membersList: Operation<object, readonly MemberReport[]> = {
    action: 'listing members',
    role: 'read-only',
    effect: 'read',
    result: [
      {
        id: 'number',
        state: 'text',
        addresses: 'list',
        voterOf: 'list',
        learnerOf: 'list',
        leaderOf: 'list',
        spkiPins: 'optional list',
      },
    ],
  };

  /** Reserves an id for a new node. */
  readonly membersAdd: Operation<{ nodeId?: number }, AddedMemberReport> = {
    action: 'adding a member',
    effect: 'once',
    args: { nodeId: optional(ID) },
    result: { nodeId: 'number', clusterId: 'text', seeds: 'list' },
    isSlow: true,
  };

  /** Drains and removes a node. Answered when it is removed. */
  readonly membersRemove: Operation<{ node: number }, void> = {
    action: 'removing a member',
    effect: 'idempotent',
    args: { node: ID },
    isSlow: true,
    removes: ({ node }) => node,
  };

  /** Replaces a node. Answered when the old one is removed. */
  readonly membersReplace: Operation<{ oldNode: number; newNode: number }, void> = {
    action: 'replacing a member',
    effect: 'idempotent',
    args: { oldNode: ID, newNode: ID },
    isSlow: true,
    removes: ({ oldNode }) => oldNode,
  };

  /** Cancels the removal of a node that is still draining. */
  readonly membersKeep: Operation<{ node: number }, void> = {
    action: 'keeping a member',
    effect: 'idempotent',
    args: { node: ID },
  };

  /** Keeps a server from leading. */
  readonly membersCordon: Operation<{ node: number }, void> = {
    action: 'cordoning a member',
    effect: 'idempotent',
    args: { node: ID },
  };

  /** Lets a server lead again. */
  readonly membersUncordon: Operation<{ node: number }, void> = {
    action: 'uncordoning a member',
    effect: 'idempotent',
    args: { node: ID },
  };

  /** A cordon that ends by itself. */
  readonly membersCordonFor: Operation<{ node: number; durationMs: number }, void> = {
    action: 'cordoning a member for a time',
    effect: 'idempotent',
    args: { node: ID, durationMs: CORDON_MS },
  };

  /** Pins and unpins keys or SPIFFE ids of a node. The pin of a key is its SHA-256 in lower-case hex. */
  readonly membersPin: Operation<{ node: number; add: readonly string[]; remove: readonly string[] }, void> = {
    action: 'changing keys on record',
    effect: 'idempotent',
    args: { node: ID, add: PINS, remove: PINS },
  };

  /** Token keys and revoked subjects, as the asked node knows them. */
  readonly tokensList: Operation<object, TokensReport> = {
    action: 'listing token keys',
    effect: 'read',
    result: { keys: [{ id: 'text', addedAtMs: 'number' }], revoked: [{ subject: 'text', revokedAtMs: 'number' }] },
  };

  /** Accepts the tokens of a key. */
  readonly tokensAddKey: Operation<{ publicKey: PublicTokenKey }, void> = {
    action: 'adding a token key',
    effect: 'idempotent',
    args: { publicKey: PUBLIC_KEY },
  };

  /** Refuses the tokens of a key. An unknown id changes nothing. */
  readonly tokensRemoveKey: Operation<{ id: string }, void> = {
    action: 'removing a token key',
    effect: 'idempotent',
    args: { id: checked(TOKEN_KEY_NAME) },
  };

  /** Refuses the tokens of a subject that were issued until now. */
  readonly tokensRevoke: Operation<{ subject: string }, void> = {
    action: 'revoking a subject',
    effect: 'idempotent',
    args: { subject: checked(SUBJECT) },
  };

  /** The pins of the revoked keys of certificates, as the asked node knows them. */
  readonly certificatesList: Operation<object, { revoked: readonly string[] }> = {
    action: 'listing revoked certificates',
    effect: 'read',
    result: { revoked: 'list' },
  };

  /** Refuses all certificates with these keys or SPIFFE ids, for good. */
  readonly certificatesRevoke: Operation<{ pins: readonly string[] }, void> = {
    action: 'revoking certificates',
    effect: 'idempotent',
    args: { pins: PINS },
  };

  /** Has the writer of automatic backups take a point. Answered when that is stored. */
  readonly backupNow: Operation<object, PointAnswer> = {
    action: 'taking a point of the backups',
    role: 'read-only',
    effect: 'idempotent',
    result: {},
    isSlow: true,
  };

  /** Records that the automatic backups have ended on purpose. */
  readonly backupOff: Operation<object, void> = {
    action: 'turning backups off',
    effect: 'idempotent',
  };

  /** Transfers a group's leadership to one of its voters. Answered when that one leads. */
  readonly transfer: Operation<{ group: number; to: number }, void> = {
    action: 'transferring leadership',
    effect: 'idempotent',
    args: { group: ID, to: ID },
  };

  /** Runs a sweep of the rebalancer. Answered when the moves are decided. */
  readonly rebalance: Operation<object, RebalanceReport, { dryRun: boolean }> = {
    action: 'rebalancing',
    effect: 'idempotent',
    options: { dryRun: FLAG },
    result: SWEEP,
  };

  /** The last sweeps of the rebalancer, oldest first. */
  readonly rebalanceLog: Operation<object, readonly RebalanceReport[]> = {
    action: 'asking for the rebalancer’s log',
    role: 'read-only',
    effect: 'read',
    result: [SWEEP],
  };

  /** Keeps the rebalancer from starting moves and splits. */
  readonly pauseMoves: Operation<object, void> = {
    action: 'pausing moves',
    effect: 'idempotent',
  };

  readonly resumeMoves: Operation<object, void> = {
    action: 'resuming moves',
    effect: 'idempotent',
  };

  /** Removes deleted data from all disks. */
  readonly erase: Operation<object, ErasureReport> = {
    action: 'erasing deleted data',
    effect: 'idempotent',
    result: { missed: [{ node: 'number', groups: 'list', reason: 'text' }] },
    isDestructive: true,
    isSlow: true,
  };

  /** Splits vShards off into a new group, by default half of them. Answered when the split has ended. */
  readonly split: Operation<{ group: number }, SplitReport, { vshards?: Ids }> = {
    action: 'splitting a group',
    effect: 'once',
    args: { group: ID },
    options: { vshards: optional(IDS) },
    result: { child: 'number', vshards: 'list' },
    isSlow: true,
  };

  /** Gives a named keyspace a group of its own, unless it has one. Answered when that serves. */
  readonly isolateKeyspace: Operation<{ keyspace: number }, { readonly group: number }> = {
    action: 'giving a keyspace its own group',
    effect: 'idempotent',
    args: { keyspace: ID },
    result: { group: 'number' },
    isSlow: true,
  };

  /** Gives a vShard its own group with a replica on a node. Answered when it is there. */
  readonly migrate: Operation<{ vshard: number; node: number }, MigrationReport> = {
    action: 'migrating a vShard',
    effect: 'idempotent',
    args: { vshard: ID, node: ID },
    result: { group: 'number', voters: 'list' },
    isSlow: true,
  };

  /** Answered when the factor is set, or with `wait` when all groups have followed. */
  readonly setReplicationFactor: Operation<{ factor: number }, void, { wait: boolean }> = {
    action: 'changing the replication factor',
    effect: 'idempotent',
    args: { factor: ID },
    options: { wait: FLAG },
    isSlow: true,
  };

  /**
   * Repairs groups that lost their majority. Answered when they serve. A second attempt could take a restarting
   * survivor for lost.
   */
  readonly repair: Operation<
    object,
    RepairReport,
    { dryRun: boolean; startLostGroupsEmpty: boolean; groups?: Ids | undefined; lostNodes?: Ids | undefined }
  > = {
    action: 'repairing',
    dryRunAction: 'planning a repair',
    effect: 'once',
    options: { dryRun: FLAG, startLostGroupsEmpty: FLAG, groups: optional(IDS), lostNodes: optional(IDS) },
    result: { lostNodes: 'list', groups: [{ group: 'number', node: 'number', source: 'text' }] },
    isSlow: true,
    isDestructive: true,
  };
}
