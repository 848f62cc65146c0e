import { sum } from '@flotilla/bytes/internal';
import type { NodeReport } from '@flotilla/client';
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { type Problem, problem } from './problem.js';

type NameOf = (node: number) => string;
type Reported = NonNullable<MachinesReport['outbox']>[number];
type OutboxFinding = Omit<Reported, 'state'> & { readonly state: Reported['state'] | 'parked'; readonly node: number };
type IndexFinding = NonNullable<MachinesReport['indexes']>[number] & { readonly node: number };

const KINDS = {
  parked: ['effect', 'effects'],
  stuck: ['effect or message', 'effects or messages'],
  failed: ['timer, effect or message', 'timers, effects or messages'],
} as const;
const WHY_PARKED = 'members kept dying during the attempts; see flotilla machine work --state parked';

/**
 * For each machine: a problem for overdue timers, for stuck, parked and failed effects and messages, for indexes
 * that are being built, and for members that differ. One more if effects are paused.
 */
export function machineProblems(reports: readonly NodeReport[], nameOf: NameOf): readonly Problem[] {
  const known = reports.map((report) => ({ node: report.id, ...(report['machines'] as MachinesReport | undefined) }));
  const overdue = known.flatMap(({ node, overdue: own = [] }) => own.map((each) => ({ ...each, node })));
  const outbox = known.flatMap(({ node, outbox: own = [] }) => own.flatMap((each) => findingsIn(each, node)));
  const indexes = known.flatMap(({ node, indexes: own = [] }) => own.map((each) => ({ ...each, node })));
  const differences = new Map(known.flatMap(({ differences: own = [] }) => own).map((each) => [each.machine, each]));
  return [
    ...Array.from(
      Map.groupBy(overdue, ({ machine }) => machine),
      ([machine, each]) => overdueProblem(machine, each),
    ),
    ...Array.from(Map.groupBy(outbox, ({ machine, state }) => `${state} ${machine}`).values(), outboxProblem),
    ...pauseProblems(known.flatMap(({ node, pausedEffects }) => (pausedEffects ? [{ ...pausedEffects, node }] : []))),
    ...[...Map.groupBy(indexes, ({ machine, index }) => `${machine} ${index}`).values()].flatMap(indexProblems),
    ...Array.from(differences.values(), (each) => differenceProblem(each, nameOf)),
  ];
}

function overdueProblem(
  machine: string,
  found: readonly (MachinesReport['overdue'][number] & { node: number })[],
): Problem {
  const count = sum(found, ({ timers }) => timers);
  const seconds = Math.round(Math.max(...found.map(({ lateMs }) => lateMs)) / 1_000);
  const reason = found.find((each) => each.reason !== null)?.reason;
  const late = seconds > 0 ? `, up to ${seconds} s late` : '';
  const message = `the machine "${machine}" has ${count} overdue ${count === 1 ? 'timer' : 'timers'}${late}`;
  return problem('timers_overdue', reason ? `${message}: ${reason}` : message, {
    nodes: found.map(({ node }) => node),
  });
}

function indexProblems(found: readonly IndexFinding[]): Problem[] {
  const building = found.filter(({ vshardsLeft }) => vshardsLeft > 0);
  if (building[0] === undefined) return [];
  const left = sum(found, (each) => each.instancesLeft);
  const all = sum(found, (each) => each.instances);
  const percent = Math.min(99, Math.floor(100 * (1 - left / Math.max(1, all))));
  const message = `the index "${building[0].index}" of the machine "${building[0].machine}" is ${percent} % built`;
  const obstacle = building.find((each) => each.obstacle !== null)?.obstacle;
  const nodes = building.map(({ node }) => node);
  return [
    obstacle
      ? problem('index_stuck', `${message}: ${obstacle}`, { nodes })
      : problem('index_building', `${message}; about ${left} instances are left`, { nodes }),
  ];
}

function findingsIn({ parked = 0, ...reported }: Reported, node: number): OutboxFinding[] {
  const findings: OutboxFinding[] = [
    { ...reported, node, items: reported.items - parked },
    { ...reported, node, items: parked, state: 'parked', reason: WHY_PARKED },
  ];
  return findings.filter(({ items }) => items > 0);
}

function outboxProblem(found: readonly OutboxFinding[]): Problem {
  const { machine, state, reason } = found[0] as OutboxFinding;
  const count = sum(found, ({ items }) => items);
  const [one, many] = KINDS[state];
  const items = `${count} ${state} ${count === 1 ? one : many}`;
  const nodes = found.map(({ node }) => node);
  return problem(`outbox_${state}`, `the machine "${machine}" has ${items}: ${reason}`, { nodes });
}

function pauseProblems(found: readonly (NonNullable<MachinesReport['pausedEffects']> & { node: number })[]): Problem[] {
  if (found.length === 0) return [];
  const what = found.some(({ isRestored }) => isRestored)
    ? 'all effects are paused, since the cluster was restored from a backup'
    : 'the effects and messages of imported instances are paused';
  const message =
    `${what}; waiting: ${sum(found, ({ items }) => items)}. ` +
    'If this copy is to act on the outside world, run flotilla machine resume-effects';
  return [problem('effects_paused', message, { nodes: found.map(({ node }) => node) })];
}

function differenceProblem({ machine, variants }: MachinesReport['differences'][number], nameOf: NameOf): Problem {
  const commonFirst = variants.toSorted((one, other) => other.nodes.length - one.nodes.length);
  const texts = commonFirst.map(({ version, nodes }, at) => {
    const hasOtherCommands = commonFirst.findIndex((each) => each.version === version) < at;
    const what = version === 0 ? 'missing' : `version ${version}${hasOtherCommands ? ' with other commands' : ''}`;
    return `${what} on ${nodes.map(nameOf).join(', ')}`;
  });
  const nodes = commonFirst.slice(1).flatMap((each) => each.nodes);
  return problem('machines_differ', `the members differ in the machine "${machine}": ${texts.join('; ')}`, { nodes });
}
