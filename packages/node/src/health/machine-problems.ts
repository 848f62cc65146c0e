import type { NodeReport } from '@flotilla/client';
import type { MachinesReport } from '@flotilla/kv/internal/endpoint';
import { type Problem, problem } from './problem.js';

type NameOf = (node: number) => string;

/** One problem for each machine with overdue timers, and one for each in which the members differ. */
export function machineProblems(reports: readonly NodeReport[], nameOf: NameOf): readonly Problem[] {
  const known = reports.map((report) => ({ node: report.id, ...(report['machines'] as MachinesReport | undefined) }));
  const overdue = known.flatMap(({ node, overdue: own = [] }) => own.map((each) => ({ ...each, node })));
  const differences = new Map(known.flatMap(({ differences: own = [] }) => own).map((each) => [each.machine, each]));
  return [
    ...Array.from(
      Map.groupBy(overdue, ({ machine }) => machine),
      ([machine, each]) => overdueProblem(machine, each),
    ),
    ...Array.from(differences.values(), (each) => differenceProblem(each, nameOf)),
  ];
}

function overdueProblem(
  machine: string,
  found: readonly (MachinesReport['overdue'][number] & { node: number })[],
): Problem {
  const count = found.reduce((sum, { timers }) => sum + timers, 0);
  const seconds = Math.round(Math.max(...found.map(({ lateMs }) => lateMs)) / 1_000);
  const reason = found.find((each) => each.reason !== null)?.reason;
  const message = `the machine "${machine}" has ${count} overdue ${count === 1 ? 'timer' : 'timers'}, up to ${seconds} s late`;
  return problem('timers_overdue', reason ? `${message}: ${reason}` : message, {
    nodes: found.map(({ node }) => node),
  });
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
