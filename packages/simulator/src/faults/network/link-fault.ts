import type { SimulatedCluster } from '../../world/simulated-cluster.js';
import { activeFaults } from '../active/active-faults.js';
import type { LinkFault } from '../active/link-faults.js';
import type { Fault, FaultAction } from '../fault.js';
import { type ActionShape, drawAction } from '../targets.js';

export interface LinkFaultKind extends ActionShape {
  readonly kind: string;
  readonly everyMs: number;
  /** The affected links and their faults; none if the fault is impossible now. */
  links(cluster: SimulatedCluster, action: FaultAction): readonly LinkFault[];
}

/** Creates a kind of fault that affects links between machines until it is healed. */
export function linkFault({ kind, everyMs, links, ...shape }: LinkFaultKind): Fault {
  return {
    kind,
    family: 'network',
    everyMs,
    draw: drawAction(shape),
    inject: (cluster, action) => activeFaults(cluster).links.inject(action, links(cluster, action)),
    heal: (cluster, action) => activeFaults(cluster).links.heal(action),
  };
}
