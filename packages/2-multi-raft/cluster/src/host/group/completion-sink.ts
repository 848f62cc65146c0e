import type { FlotillaError } from '@flotilla/errors';

/**
 * Receives the outcomes of proposals, without a promise or closure for each. The caller chooses a slot number for each
 * proposal, and each slot is completed exactly once.
 *
 * Calls come from inside a turn of the loop: they must not throw and must not call back into the group.
 */
export interface ProposalSink {
  /** The command was applied on this node; `result` is what its state machine returned. */
  applied(slot: number, group: number, index: number, term: number, result: Uint8Array): void;
  /** `error.outcome` says whether the command can still be applied. */
  failed(slot: number, error: FlotillaError): void;
}

/**
 * The sink of one of Flotilla's own proposers. It changes neither its commands nor their results, so they need not be
 * copied. The group does not apply its `WriteBudget` to these proposals.
 */
export interface UncopiedSink extends ProposalSink {
  readonly leavesBytesUnchanged: true;
}

/** A result may be part of the state, of the log or of a session, which the owner of a sink must not change. */
export function withCopiedResults(sink: ProposalSink): ProposalSink {
  return {
    applied: (slot, group, index, term, result) => sink.applied(slot, group, index, term, new Uint8Array(result)),
    failed: (slot, error) => sink.failed(slot, error),
  };
}

/** Receives the outcomes of reads. The rules of `ProposalSink` apply. */
export interface ReadSink {
  /**
   * The state machine of this node now includes every write that was acknowledged before the read began. `index` is the
   * read index.
   */
  ready(slot: number, group: number, index: number): void;
  failed(slot: number, error: FlotillaError): void;
}

/** A command that was applied. */
export interface Proposed {
  readonly group: number;
  readonly index: number;
  readonly term: number;
  /** What the state machine of this node returned. */
  readonly result: Uint8Array;
}
