import { type FlotillaError, record } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { GroupObserver, GroupTraceSink } from '../host/group/group-observer.js';
import {
  DEFAULT_GROUP_LIMITS,
  DEFAULT_GROUP_RULES,
  DEFAULT_GROUP_TIMING,
  type GroupLimits,
  type GroupRules,
  type GroupTiming,
} from '../host/group/group-options.js';
import { booleanOption, integerOption, knownOptions, refuseOption } from '../host/options/option-checks.js';
import { DEFAULT_SNAPSHOT_OPTIONS, type SnapshotOptions } from '../host/snapshot/snapshot-options.js';
import { DEFAULT_SNAPSHOT_POLICY, type SnapshotPolicy } from '../host/snapshot/snapshot-policy.js';

/** The options that RaftNode and MultiRaft share. */
export interface StandaloneOptions {
  /** This node: a key of `members`. */
  readonly id: number;
  readonly members: ReadonlyMap<number, string>;
  /** Clock, timers and randomness (default: those of the machine). */
  readonly runtime?: Runtime;
  /** Length of a tick (default 50 ms); elections and heartbeats are counted in ticks. */
  readonly tickMs?: number;
  readonly timing?: Partial<GroupTiming>;
  readonly rules?: Partial<GroupRules>;
  readonly limits?: Partial<GroupLimits>;
  /** When snapshots are taken, and how they are sent. */
  readonly snapshotting?: Partial<Omit<SnapshotOptions, 'policy'>> & { readonly policy?: Partial<SnapshotPolicy> };
  readonly observer?: GroupObserver;
  /** Receives the trace events of the Raft cores, for tests and tools. The group of a RaftNode has the id 1. */
  readonly trace?: GroupTraceSink;
  readonly onFailed?: (error: FlotillaError) => void;
}

const SHARED_OPTIONS: readonly string[] = [
  'id',
  'members',
  'storage',
  'transports',
  'stateMachine',
  'runtime',
  'clusterId',
  'tickMs',
  'timing',
  'rules',
  'limits',
  'snapshotting',
  'observer',
  'trace',
  'onFailed',
];

/**
 * Refuses unknown options, at every depth, and impossible values.
 *
 * @param more Options beside those that RaftNode and MultiRaft share
 * @throws InvalidConfig
 */
export function checkStandaloneOptions(options: Partial<StandaloneOptions>, more: readonly string[]): void {
  knownOptions('', record('options', options), [...SHARED_OPTIONS, ...more]);
  const { tickMs, timing, rules, limits, snapshotting } = options;
  if (tickMs !== undefined) integerOption('tickMs', tickMs, 1);
  checkEach('timing.', timing, DEFAULT_GROUP_TIMING, (key, value) => integerOption(key, value, 1));
  checkEach('rules.', rules, DEFAULT_GROUP_RULES, booleanOption);
  checkEach('limits.', limits, DEFAULT_GROUP_LIMITS, (key, value) => integerOption(key, value, 1));
  const { policy, ...transfers } = knownOptions('snapshotting.', snapshotting, Object.keys(DEFAULT_SNAPSHOT_OPTIONS));
  checkEach('snapshotting.', transfers, DEFAULT_SNAPSHOT_OPTIONS, amount);
  checkEach('snapshotting.policy.', policy, DEFAULT_SNAPSHOT_POLICY, amount);
}

function checkEach<T extends object>(
  path: string,
  given: Partial<T> | undefined,
  defaults: T,
  check: (key: string, value: unknown) => unknown,
): void {
  const known = knownOptions(path, given, Object.keys(defaults));
  for (const [key, value] of Object.entries(known)) check(`${path}${key}`, value);
}

/** Infinity is allowed, and means no limit. */
function amount(key: string, value: unknown): void {
  if (typeof value !== 'number' || !(value >= 0)) refuseOption(key, `must be a number ≥ 0, got ${String(value)}`);
}
