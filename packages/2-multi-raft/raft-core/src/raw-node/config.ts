import type { Storage } from '../log/storage.js';
import type { TraceSink } from '../trace/trace-event.js';

/** How a leader proves that it is still the leader before it answers a read (thesis, section 6.4). */
export type ReadOnlyOption = 'safe' | 'lease-based';

/** Options of one node of one group. Sizes are in bytes, times in ticks. `resolveConfig` checks them. */
export interface RawNodeConfig {
  /** This node's id: a positive integer that never changes for this log. */
  readonly id: number;
  /**
   * A follower campaigns after `electionTicks + electionJitter(electionTicks)` ticks without a leader. Must exceed
   * `heartbeatTicks`.
   */
  readonly electionTicks: number;
  /** Ticks between two heartbeats of a leader. */
  readonly heartbeatTicks: number;
  /** The stable part of the log. */
  readonly storage: Storage;
  /**
   * The random part of an election timeout: an integer in [0, ticks). Called at each reset of the election clock. The
   * core has no randomness of its own, so that a run depends only on its inputs.
   */
  readonly electionJitter: (ticks: number) => number;
  /**
   * Last index that the state machine has applied before this start. Default 0: the index up to which storage is
   * compacted.
   */
  readonly applied?: number;
  /**
   * Whether `Ready` has separate `append` and `apply` work whose responses the host steps when it is done. Default
   * false.
   */
  readonly asyncStorageWrites?: boolean;
  /** Maximum size of an append message; it always has at least one entry. 0: one entry per message. Default 1 MiB. */
  readonly maxSizePerMessageBytes?: number;
  /**
   * Maximum size of the committed entries being applied; at least one entry is always allowed. Default:
   * `maxSizePerMessageBytes`.
   */
  readonly maxCommittedSizePerReadyBytes?: number;
  /**
   * Maximum payload of uncommitted entries in a leader's log; at least one proposal is always accepted. Default: no
   * limit.
   */
  readonly maxUncommittedSizeBytes?: number;
  /** Maximum number of append messages in flight to a follower. Default 256. */
  readonly maxInflightMessages?: number;
  /**
   * Maximum payload of append messages in flight to a follower; at least `maxSizePerMessageBytes`. Default: no limit.
   */
  readonly maxInflightBytes?: number;
  /**
   * A leader steps down if it has not heard from a quorum for an election timeout, and voters refuse votes while they
   * hear from a leader. Default false.
   */
  readonly checkQuorum?: boolean;
  /** Candidates first ask whether they could win (thesis, section 9.6). Default false. */
  readonly preVote?: boolean;
  /** `lease-based` needs `checkQuorum`, and clocks whose drift is below the election timeout. Default `safe`. */
  readonly readOnly?: ReadOnlyOption;
  /** Followers refuse proposals instead of forwarding them to the leader. Default false. */
  readonly disableProposalForwarding?: boolean;
  /** Membership changes enter the log unchecked, for hosts that check them when applying. Default false. */
  readonly disableConfChangeValidation?: boolean;
  /** A leader that is removed or demoted becomes a follower when it applies that change. Default false. */
  readonly stepDownOnRemoval?: boolean;
  /** Called synchronously for each event. No cost if absent. */
  readonly trace?: TraceSink;
}

/** A configuration with all defaults filled in. */
export interface ResolvedConfig extends Required<Omit<RawNodeConfig, 'trace'>> {
  readonly trace: TraceSink | undefined;
}

const DEFAULT_MESSAGE_BYTES = 1024 * 1024;
const DEFAULT_INFLIGHT_MESSAGES = 256;

/**
 * Checks a configuration and fills in the defaults.
 *
 * @throws RangeError with the option, its value and the expected range
 */
export function resolveConfig(config: RawNodeConfig): ResolvedConfig {
  const maxSizePerMessageBytes = config.maxSizePerMessageBytes ?? DEFAULT_MESSAGE_BYTES;
  const resolved: ResolvedConfig = {
    id: config.id,
    electionTicks: config.electionTicks,
    heartbeatTicks: config.heartbeatTicks,
    storage: config.storage,
    electionJitter: config.electionJitter,
    applied: config.applied ?? 0,
    asyncStorageWrites: config.asyncStorageWrites ?? false,
    maxSizePerMessageBytes,
    maxCommittedSizePerReadyBytes: config.maxCommittedSizePerReadyBytes ?? Math.max(1, maxSizePerMessageBytes),
    maxUncommittedSizeBytes: config.maxUncommittedSizeBytes ?? Infinity,
    maxInflightMessages: config.maxInflightMessages ?? DEFAULT_INFLIGHT_MESSAGES,
    maxInflightBytes: config.maxInflightBytes ?? Infinity,
    checkQuorum: config.checkQuorum ?? false,
    preVote: config.preVote ?? false,
    readOnly: config.readOnly ?? 'safe',
    disableProposalForwarding: config.disableProposalForwarding ?? false,
    disableConfChangeValidation: config.disableConfChangeValidation ?? false,
    stepDownOnRemoval: config.stepDownOnRemoval ?? false,
    trace: config.trace,
  };
  check(resolved);
  return resolved;
}

function check(config: ResolvedConfig): void {
  integer('id', config.id, 1);
  integer('heartbeatTicks', config.heartbeatTicks, 1);
  integer('electionTicks', config.electionTicks, config.heartbeatTicks + 1);
  integer('applied', config.applied, 0);
  limit('maxSizePerMessageBytes', config.maxSizePerMessageBytes, 0);
  limit('maxCommittedSizePerReadyBytes', config.maxCommittedSizePerReadyBytes, 1);
  limit('maxUncommittedSizeBytes', config.maxUncommittedSizeBytes, 1);
  integer('maxInflightMessages', config.maxInflightMessages, 1);
  limit('maxInflightBytes', config.maxInflightBytes, 1);
  if (config.maxInflightBytes < config.maxSizePerMessageBytes) {
    throw new RangeError(
      `maxInflightBytes must be at least maxSizePerMessageBytes (${config.maxSizePerMessageBytes}), got ${config.maxInflightBytes}`,
    );
  }
  if (config.readOnly !== 'safe' && config.readOnly !== 'lease-based') {
    throw new RangeError(`readOnly must be 'safe' or 'lease-based', got ${String(config.readOnly)}`);
  }
  if (config.readOnly === 'lease-based' && !config.checkQuorum) {
    throw new RangeError("readOnly 'lease-based' needs checkQuorum, or a deposed leader would keep answering reads");
  }
  if (typeof config.electionJitter !== 'function') {
    throw new RangeError('electionJitter must be a function that returns an integer in [0, ticks)');
  }
}

function integer(name: string, value: number, least: number): void {
  if (!Number.isSafeInteger(value) || value < least) {
    throw new RangeError(`${name} must be an integer ≥ ${least}, got ${String(value)}`);
  }
}

function limit(name: string, value: number, least: number): void {
  if (value !== Infinity && (!Number.isSafeInteger(value) || value < least)) {
    throw new RangeError(`${name} must be Infinity or an integer ≥ ${least}, got ${String(value)}`);
  }
}
