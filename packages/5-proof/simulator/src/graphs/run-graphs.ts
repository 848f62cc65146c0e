import { type GraphCase, type GraphOutcome, GraphRun } from './graph-run.js';
import { CLOUDFLARE, directedCuts, fiveNodeGraphs, HOWARD_ABRAHAM, type LinkGraph } from './link-graph.js';

export interface RunGraphsOptions {
  /** Seeds all randomness (default 1). */
  readonly seed?: number;
  /**
   * The leader at the time of the cut. `first` (default): n1, which covers all three-node cases by symmetry; five-node
   * graphs also run without a leader. `all`: each computer, and no leader.
   */
  readonly leaders?: 'first' | 'all';
  /** Called with each outcome. */
  readonly onOutcome?: (outcome: GraphOutcome) => void;
}

/** All 64 sets of cut directions between three computers. */
export function runLinkCuts(options: RunGraphsOptions = {}): Promise<readonly GraphOutcome[]> {
  const leaders = options.leaders === 'all' ? ['n1', 'n2', 'n3', undefined] : ['n1'];
  return runAll(casesOf(directedCuts(), leaders, options.seed ?? 1), options);
}

export interface RunFiveNodeGraphsOptions extends RunGraphsOptions {
  /**
   * `named` (default): the graphs of Howard and Abraham and of Cloudflare's outage. `all`: also every shape that must
   * serve.
   */
  readonly graphs?: 'named' | 'all';
}

/** Symmetric graphs of five computers. */
export function runFiveNodeGraphs(options: RunFiveNodeGraphsOptions = {}): Promise<readonly GraphOutcome[]> {
  const graphs = [HOWARD_ABRAHAM, CLOUDFLARE, ...(options.graphs === 'all' ? fiveNodeGraphs() : [])];
  const leaders = options.leaders === 'all' ? ['n1', 'n2', 'n3', 'n4', 'n5', undefined] : ['n1', 'n5', undefined];
  return runAll(casesOf(graphs, leaders, options.seed ?? 1), options);
}

function casesOf(graphs: readonly LinkGraph[], leaders: readonly (string | undefined)[], seed: number): GraphCase[] {
  return graphs.flatMap((graph) => leaders.map((leader) => ({ graph, leader, seed })));
}

async function runAll(cases: readonly GraphCase[], { onOutcome }: RunGraphsOptions): Promise<GraphOutcome[]> {
  const outcomes: GraphOutcome[] = [];
  for (const each of cases) {
    const outcome = await new GraphRun(each).run();
    outcomes.push(outcome);
    onOutcome?.(outcome);
  }
  return outcomes;
}
