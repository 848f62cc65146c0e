import { Changer, type ChangeResult } from '../conf-change/changer.js';
import { asConfChangeV2, decodeConfChange, decodeConfChangeV2, transitionOf } from '../conf-change/codec.js';
import type { ConfChange, ConfChangeV2 } from '../conf-change/conf-change.js';
import { isJoint } from '../conf-change/configuration.js';
import { unreachable } from '../invariant.js';
import { type Entry, EntryType, NO_BYTES } from '../log/entry.js';
import type { ConfChangeRefusal, ProposalRefusal } from '../raw-node/propose-result.js';
import type { Raft } from '../role/raft.js';
import { TraceKind } from '../trace/trace-kind.js';
import { broadcastAppend } from './append.js';
import { appendOwnEntries } from './own-entries.js';

/** The result of a proposal on the leader. */
export interface LeaderProposal {
  readonly refusal: ProposalRefusal | undefined;
  /** Why the last membership change in it was replaced by an empty entry. */
  readonly replaced: ConfChangeRefusal | undefined;
}

const ACCEPTED: LeaderProposal = { refusal: undefined, replaced: undefined };

/**
 * Appends proposals on the leader and sends them in one round. `entries` must have its term and follow its log.
 * Membership changes that are not allowed now are replaced by empty entries in the array.
 */
export function proposeAsLeader(raft: Raft, entries: Entry[], hasConfChange: boolean): LeaderProposal {
  // A leader that applied its own removal leads only until another node is elected.
  if (raft.tracker.find(raft.id) === undefined) return refuse(raft, 'removed');
  if (raft.transferee !== 0) return refuse(raft, 'transferring');
  const replaced = hasConfChange ? admitConfChanges(raft, entries) : undefined;
  if (!appendOwnEntries(raft, entries)) return refuse(raft, 'uncommitted-size');
  broadcastAppend(raft);
  return replaced === undefined ? ACCEPTED : { refusal: undefined, replaced };
}

/** Traces a dropped proposal. */
export function refuse(raft: Raft, reason: ProposalRefusal): LeaderProposal {
  raft.trace?.({
    kind: TraceKind.ProposalDropped,
    id: raft.id,
    reason,
    term: raft.term,
    leader: raft.leader,
    transferee: raft.transferee,
  });
  return { refusal: reason, replaced: undefined };
}

/** The membership after a change. */
export function changeConfiguration(raft: Raft, change: ConfChangeV2): ChangeResult {
  const changer = new Changer(raft.tracker, raft.log.lastIndex);
  const { changes } = change;
  // A change without nodes always means to leave the joint configuration, whatever its transition.
  const leaves = changes.length === 0 && isJoint(raft.tracker.configuration);
  const transition = leaves ? 'leave-joint' : transitionOf(change);
  switch (transition) {
    case 'leave-joint':
      return changer.leaveJoint();
    case 'simple':
      return changer.simple(changes);
    case 'enter-joint':
      return changer.enterJoint(false, changes);
    case 'enter-joint-auto-leave':
      return changer.enterJoint(true, changes);
    default:
      return unreachable(`transition ${String(transition)}`);
  }
}

function admitConfChanges(raft: Raft, entries: Entry[]): ConfChangeRefusal | undefined {
  let replaced: ConfChangeRefusal | undefined;
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i] as Entry;
    if (entry.type === EntryType.Normal) continue;
    const change = decodeChange(entry);
    const reason = refusalOf(raft, asConfChangeV2(change));
    if (reason === undefined || raft.config.disableConfChangeValidation) {
      raft.pendingConfIndex = entry.index;
      continue;
    }
    raft.trace?.({
      kind: TraceKind.ConfChangeIgnored,
      id: raft.id,
      change,
      configuration: raft.tracker.configuration,
      reason,
      pendingConfIndex: raft.pendingConfIndex,
      applied: raft.log.applied,
    });
    replaced = reason;
    entries[i] = { term: entry.term, index: entry.index, type: EntryType.Normal, data: NO_BYTES };
  }
  return replaced;
}

/**
 * One change at a time, based on a known configuration (thesis, section 4.1). A change takes effect when it is applied,
 * so one that is not applied here yet may already be in effect elsewhere.
 */
function refusalOf(raft: Raft, change: ConfChangeV2): ConfChangeRefusal | undefined {
  const leaves = change.changes.length === 0;
  const joint = isJoint(raft.tracker.configuration);
  if (raft.pendingConfIndex > raft.log.applied) return 'pending';
  if (joint && !leaves) return 'joint';
  if (!joint && leaves) return 'not-joint';
  return changeConfiguration(raft, change).ok ? undefined : 'impossible';
}

function decodeChange(entry: Entry): ConfChange | ConfChangeV2 {
  const change = entry.type === EntryType.ConfChange ? decodeConfChange(entry.data) : decodeConfChangeV2(entry.data);
  return change.kind === 'malformed'
    ? unreachable(`proposed membership change is ${change.kind}: ${change.reason}`)
    : change;
}

/**
 * Converts the proposals of a MsgProp to entries of this leader's log, and reports whether any is a membership change.
 */
export function ownEntries(
  raft: Raft,
  proposed: readonly Entry[],
): { readonly entries: Entry[]; readonly hasConfChange: boolean } {
  const first = raft.log.lastIndex + 1;
  let hasConfChange = false;
  const entries = proposed.map(({ type, data }, at) => {
    if (type !== EntryType.Normal) hasConfChange = true;
    return { term: raft.term, index: first + at, type, data };
  });
  return { entries, hasConfChange };
}
