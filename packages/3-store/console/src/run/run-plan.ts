/** An action of a visitor or a scenario on a simulated cluster. */
export type Action =
  | { readonly kind: 'kill' | 'start' | 'wipe' | 'pause' | 'resume'; readonly node: string }
  /** One more computer joins the cluster. */
  | { readonly kind: 'add' }
  /** A group gives half of its vShards to a new one. */
  | { readonly kind: 'split'; readonly group: number }
  /** Every group is to have this many voters. */
  | { readonly kind: 'replicate'; readonly replicas: number }
  /** Both directions between two nodes. A slow link takes ten times as long. */
  | { readonly kind: 'link'; readonly a: string; readonly b: string; readonly state: LinkState }
  | (Call & { readonly kind: 'put'; readonly value: string; readonly timeoutMs?: number })
  | (Call & { readonly kind: 'get' | 'delete' });

interface Call {
  readonly key: string;
  /** A new client makes the call, and asks this node for the leader. Default: the visitor's client. */
  readonly via?: string;
}

/** The condition of a link between two nodes. */
export type LinkState = 'whole' | 'cut' | 'slow';

/** An action and its time, in virtual ms since the run began: a multiple of `ACTION_STEP_MS`. */
export type TimedAction = Action & { readonly atMs: number };

/** Actions happen at multiples of this, so that a replay does them between the same events. */
export const ACTION_STEP_MS = 5;

/** The shape of a simulated cluster. */
export interface RunSetup {
  /** Decides all chance. */
  readonly seed: number;
  readonly nodes: number;
  readonly groups: number;
  /** Whether nodes ask if an election could be won before they start one. */
  readonly preVote: boolean;
  /** Voters of each group. Default: 3. */
  readonly replicas?: number;
  readonly variant?: Variant;
}

const VARIANTS = ['single-entries', 'read-index'] as const;

/**
 * Settings that make one rule visible. `single-entries`: a message carries one entry at most. `read-index`: a majority
 * confirms each read, and a leader that is cut off does not step down.
 */
export type Variant = (typeof VARIANTS)[number];

/** Everything that decides a run: the same plan is the same run, on every computer. */
export interface RunPlan extends RunSetup {
  /** In order of time. */
  readonly actions: readonly TimedAction[];
}

/** Limits for a plan from outside, such as one in a link. */
const LIMITS = { nodes: 7, groups: 16, actions: 500, text: 200, ms: 600_000 } as const;

/** A plan as text for a link. */
export function planText(plan: RunPlan): string {
  const { seed, nodes, groups, preVote, actions, replicas, variant } = plan;
  return JSON.stringify([seed, nodes, groups, preVote ? 1 : 0, actions, { replicas, variant }]);
}

/** Reads a plan from a link. @returns undefined if it is not one */
export function parsePlan(text: string): RunPlan | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (!Array.isArray(value) || value.length > 6) return undefined;
  const [seed, nodes, groups, preVote, actions, options = {}] = value as unknown[];
  if (!isOptions(options)) return undefined;
  if (!isInteger(seed, 0, Number.MAX_SAFE_INTEGER) || !isInteger(nodes, 1, LIMITS.nodes)) return undefined;
  if (!isInteger(groups, 1, LIMITS.groups) || (preVote !== 0 && preVote !== 1)) return undefined;
  if (!Array.isArray(actions) || actions.length > LIMITS.actions || !actions.every(isAction)) return undefined;
  const isSorted = actions.every((action, at) => action.atMs >= (actions[at - 1]?.atMs ?? 0));
  return isSorted ? { seed, nodes, groups, preVote: preVote === 1, actions, ...options } : undefined;
}

function isOptions(value: unknown): value is Pick<RunSetup, 'replicas' | 'variant'> {
  if (typeof value !== 'object' || value === null) return false;
  return Object.entries(value).every(([name, option]) =>
    name === 'replicas' ? isInteger(option, 1, LIMITS.nodes) : name === 'variant' && VARIANTS.includes(option),
  );
}

function isInteger(value: unknown, min: number, max: number): value is number {
  return Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max;
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value.length > 0 && value.length <= LIMITS.text;
}

function isNode(value: unknown): value is string {
  return typeof value === 'string' && /^n[1-9]\d?$/.test(value);
}

function isAction(value: unknown): value is TimedAction {
  if (typeof value !== 'object' || value === null) return false;
  const action = value as Readonly<Record<string, unknown>>;
  if (!isInteger(action['atMs'], 0, LIMITS.ms) || action['atMs'] % ACTION_STEP_MS !== 0) return false;
  if (action['via'] !== undefined && !isNode(action['via'])) return false;
  switch (action['kind']) {
    case 'kill':
    case 'start':
    case 'wipe':
    case 'pause':
    case 'resume':
      return isNode(action['node']);
    case 'add':
      return true;
    case 'split':
      return isInteger(action['group'], 1, LIMITS.groups);
    case 'replicate':
      return isInteger(action['replicas'], 1, LIMITS.nodes);
    case 'link':
      return isNode(action['a']) && isNode(action['b']) && ['whole', 'cut', 'slow'].includes(String(action['state']));
    case 'put':
      return (
        isText(action['key']) &&
        isText(action['value']) &&
        (action['timeoutMs'] === undefined || isInteger(action['timeoutMs'], 1, 60_000))
      );
    case 'get':
    case 'delete':
      return isText(action['key']);
    default:
      return false;
  }
}

/** Whether two plans are of the same cluster, whatever is done to it. */
export function sameSetup(a: RunSetup, b: RunSetup): boolean {
  return planText({ ...a, actions: [] }) === planText({ ...b, actions: [] });
}
