/**
 * Why a proposal was not appended here.
 *
 * - `no-leader`: no leader is known in this term.
 * - `not-leader`: another node is the leader, and forwarding is disabled.
 * - `forwarded`: the proposal was forwarded to the leader; its outcome is unknown.
 * - `removed`: this node is the leader but no longer a member.
 * - `transferring`: leadership is being transferred.
 * - `uncommitted-size`: the limit for uncommitted bytes is reached.
 */
export type ProposalRefusal =
  | 'no-leader'
  | 'not-leader'
  | 'forwarded'
  | 'removed'
  | 'transferring'
  | 'uncommitted-size';

/**
 * Why an empty entry was appended instead of a membership change.
 *
 * - `pending`: an earlier change may not be applied yet (thesis, section 4.1: one at a time).
 * - `joint`: the joint configuration must be left first.
 * - `not-joint`: there is no joint configuration to leave.
 * - `impossible`: the change does not fit the current configuration, for example because it leaves no voters. etcd/raft
 *   appends such a change and panics when it is applied.
 */
export type ConfChangeRefusal = 'pending' | 'joint' | 'not-joint' | 'impossible';

/** The proposal is in this leader's log. It is committed if an entry of this `term` is applied at its index. */
export interface ProposalAppended {
  readonly ok: true;
  /** Term of the leader and of the entries. */
  readonly term: number;
  /** Index of the first entry of the call. */
  readonly index: number;
  /** Index of the last entry of the call. */
  readonly last: number;
  /** Set if the proposal was a membership change and an empty entry was appended instead. */
  readonly replaced: ConfChangeRefusal | undefined;
}

/** Nothing was appended. */
export interface ProposalRefused {
  readonly ok: false;
  readonly reason: ProposalRefusal;
  /** The leader to try instead; 0 if unknown. */
  readonly leader: number;
}

/** Whether a proposal is in the log of the leader. It can still be lost until it is committed. */
export type ProposeResult = ProposalAppended | ProposalRefused;
