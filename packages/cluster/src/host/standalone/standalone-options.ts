import { record } from '@flotilla/errors';
import { DEFAULT_GROUP_LIMITS, DEFAULT_GROUP_RULES, DEFAULT_GROUP_TIMING } from '../group/group-options.js';
import { booleanOption, integerOption, knownOptions, refuseOption } from '../options/option-checks.js';
import { DEFAULT_SNAPSHOT_OPTIONS } from '../snapshot/snapshot-options.js';
import { DEFAULT_SNAPSHOT_POLICY } from '../snapshot/snapshot-policy.js';
import type { StandaloneHostOptions } from './standalone-node.js';

type Settings = Pick<StandaloneHostOptions, 'tickMs' | 'timing' | 'rules' | 'limits' | 'snapshotting'>;

/** What RaftNode and MultiRaft both take. */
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
export function checkStandaloneOptions(options: Settings, more: readonly string[]): void {
  knownOptions('', record('options', options), [...SHARED_OPTIONS, ...more]);
  const { tickMs, timing, rules, limits, snapshotting } = options;
  if (tickMs !== undefined) integerOption('tickMs', tickMs, 1);
  checkEach('timing.', timing, DEFAULT_GROUP_TIMING, (key, value) => integerOption(key, value, 1));
  checkEach('rules.', rules, DEFAULT_GROUP_RULES, booleanOption);
  checkEach('limits.', limits, DEFAULT_GROUP_LIMITS, (key, value) => integerOption(key, value, 1));
  const { policy, ...carrying } = knownOptions('snapshotting.', snapshotting, Object.keys(DEFAULT_SNAPSHOT_OPTIONS));
  checkEach('snapshotting.', carrying, DEFAULT_SNAPSHOT_OPTIONS, amount);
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

/** Infinity is an amount too: no bound. */
function amount(key: string, value: unknown): void {
  if (typeof value !== 'number' || !(value >= 0)) refuseOption(key, `must be a number ≥ 0, got ${String(value)}`);
}
