import { Prng } from '@flotilla/runtime/virtual';

/**
 * A fault that nobody mends.
 *
 * - `dead-server`: the process is killed.
 * - `slow-server`: each call to its disk takes 400 ms.
 * - `removed-server`: the operator removes it, and then does nothing more.
 * - `broken-server`: every state machine on it throws.
 * - `flapping-server`: it loses its network for five seconds, again and again.
 * - `cramped-server`: it can store no snapshot of a data group, so it fails as a target, and as the source of a new
 *   one.
 * - `cramped-newcomer`: such a server joins.
 * - `tight-disks`: the fullest disk is at 85 % from now on, and the others are as large.
 * - `full-metadata-leader`: another program fills the disk of the server that leads group 0, whichever computer the
 *   fault names. Its log keeps the space that it has, so it goes on leading. No drawn plan has this fault.
 * - `damaged-snapshots`: a bit flips in each of its stored snapshots of data groups.
 * - `broken-replica`: one of its state machines throws.
 * - `damaged-replica`: one of its states throws, until the state is replaced by a peer's.
 * - `flaky-replica`: one of its state machines throws once.
 * - `stopped-group`: one command throws on all replicas of a group that it holds.
 * - `stopped-large-group`: the same, for a group that has just become large enough to be split.
 * - `stopped-in-split`: the same, just after the operator has asked for a split.
 */
export type LastingFaultKind = (typeof KINDS | typeof KINDS_IN_MEMORY)[number] | 'full-metadata-leader';

const KINDS = [
  'dead-server',
  'slow-server',
  'removed-server',
  'broken-server',
  'flapping-server',
  'cramped-server',
  'cramped-newcomer',
  'tight-disks',
  'broken-replica',
  'damaged-replica',
  'flaky-replica',
  'stopped-group',
] as const;
/** This run's machine on disk is not split, and stores a snapshot only while it sends it. */
const KINDS_IN_MEMORY = ['damaged-snapshots', 'stopped-large-group', 'stopped-in-split'] as const;

export interface LastingFault {
  readonly kind: LastingFaultKind;
  /** The name of a computer. */
  readonly computer: string;
  /** Whether a fault of one group hits a group that the computer leads (default: any group that it holds). */
  readonly isLed?: boolean;
  /** The time since the fault before it, in virtual ms. */
  readonly afterMs: number;
}

/** The cluster of a run, and its faults. */
export interface LastingFaultPlan {
  readonly seed: number;
  readonly nodes: number;
  readonly groups: number;
  readonly movesMax: number;
  /** Where the machines keep their state (default `disk`). */
  readonly state?: 'disk' | 'memory';
  readonly faults: readonly LastingFault[];
}

/** Group 0 has five voters, and nothing heals without it. So at most two servers are lost at once. */
const LOST_SERVERS_MAX = 2;

/** About 15 servers with 64 groups, and up to eight faults. */
export function drawLastingFaultPlan(seed: number): LastingFaultPlan {
  const prng = new Prng(`${seed}/lasting-faults`);
  const nodes = prng.integer(13, 17);
  const state = seed % 2 === 0 ? 'memory' : 'disk';
  const faults: LastingFault[] = [];
  for (let left = prng.integer(4, 9); left > 0; left--) {
    const kind = prng.pick(state === 'memory' ? [...KINDS, ...KINDS_IN_MEMORY] : KINDS);
    const computer = `n${prng.integer(1, nodes + 1)}`;
    const afterMs = prng.pick([0, 500, 5_000, 40_000]);
    if (!isTooMany(faults, kind) && !faults.some((fault) => fault.computer === computer))
      faults.push({ kind, computer, afterMs });
  }
  return { seed, nodes, groups: 64, movesMax: prng.pick([2, 4, 8]), state, faults };
}

/** Whether a further fault of this kind would be one too many. */
function isTooMany(faults: readonly LastingFault[], kind: LastingFaultKind): boolean {
  const count = (...kinds: LastingFaultKind[]): number => faults.filter((fault) => kinds.includes(fault.kind)).length;
  if (kind === 'dead-server' || kind === 'flapping-server')
    return count('dead-server', 'flapping-server') >= LOST_SERVERS_MAX;
  return !kind.endsWith('-replica') && !kind.startsWith('stopped-') && count(kind) >= 1;
}

/** One line. */
export function lastingFaultPlanText({
  seed,
  nodes,
  groups,
  movesMax,
  state = 'disk',
  faults,
}: LastingFaultPlan): string {
  const listed = faults.map(({ kind, computer }) => `${kind} ${computer}`).join(', ');
  return `seed ${seed}: ${nodes} servers, ${groups} groups ${state === 'disk' ? 'on disk' : 'in memory'}, ${movesMax} moves at a time; ${listed}`;
}
