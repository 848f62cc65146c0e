import type { FlotillaError } from '@flotilla/errors';
import { DeadlineSweep, type Runtime } from '@flotilla/runtime/internal';
import type { HostedGroups } from '../host/group-set/hosted-groups.js';
import type { ProposalSink, Proposed } from '../host/group/completion-sink.js';

/** A proposal to a group that this node leads. */
export interface LocalProposal {
  readonly group: number;
  readonly command: Uint8Array;
  readonly timeoutMs: number;
  /** By the runtime's clock. */
  readonly deadline: number;
  readonly resolve: (outcome: Proposed | Promise<Proposed>) => void;
}

/** Decides the outcome of a proposal that failed, or that timed out (no `error`). */
export type NotApplied = (proposal: LocalProposal, error?: FlotillaError) => Promise<Proposed>;

/**
 * Proposals at the leader, with one timer for all. A timer and a signal for each would cost more than replicating it.
 */
export class LocalProposals implements ProposalSink {
  readonly #groups: HostedGroups;
  readonly #notApplied: NotApplied;
  readonly #deadlines: DeadlineSweep;
  /** By slot. The slot of a proposal that timed out is empty, but not free before its group has answered. */
  readonly #waiting: (LocalProposal | undefined)[] = [];
  readonly #free: number[] = [];

  constructor(runtime: Runtime, groups: HostedGroups, notApplied: NotApplied) {
    this.#groups = groups;
    this.#notApplied = notApplied;
    this.#deadlines = new DeadlineSweep(runtime, (now) => this.#expire(now));
  }

  submit(proposal: LocalProposal): void {
    const slot = this.#free.pop() ?? this.#waiting.length;
    this.#waiting[slot] = proposal;
    this.#deadlines.by(proposal.deadline);
    this.#groups.submit(proposal.group, proposal.command, this, slot);
  }

  applied(slot: number, group: number, index: number, term: number, result: Uint8Array): void {
    this.#take(slot)?.resolve({ group, index, term, result: new Uint8Array(result) });
  }

  failed(slot: number, error: FlotillaError): void {
    const proposal = this.#take(slot);
    proposal?.resolve(this.#notApplied(proposal, error));
  }

  /** Cancels the timer. The groups fail the pending proposals. */
  stop(): void {
    this.#deadlines.stop();
  }

  #take(slot: number): LocalProposal | undefined {
    const proposal = this.#waiting[slot];
    this.#waiting[slot] = undefined;
    this.#free.push(slot);
    return proposal;
  }

  #expire(now: number): number {
    let next = Infinity;
    for (const [slot, proposal] of this.#waiting.entries()) {
      if (proposal === undefined) continue;
      if (proposal.deadline > now) {
        next = Math.min(next, proposal.deadline);
      } else {
        this.#waiting[slot] = undefined;
        proposal.resolve(this.#notApplied(proposal));
      }
    }
    return next;
  }
}
