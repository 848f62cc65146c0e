/** An action of a visitor or a scenario on a simulated cluster. */
export type Deed =
  | { readonly kind: 'kill' | 'start' | 'wipe' | 'pause' | 'resume'; readonly node: string }
  /** One more machine joins the cluster. */
  | { readonly kind: 'add' }
  /** A group gives half of its vShards to a new one. */
  | { readonly kind: 'split'; readonly group: number }
  /** Both directions between two nodes. A slow link takes ten times as long. */
  | { readonly kind: 'link'; readonly a: string; readonly b: string; readonly state: LinkState }
  | { readonly kind: 'put'; readonly key: string; readonly value: string; readonly timeoutMs?: number }
  | { readonly kind: 'get' | 'delete'; readonly key: string };

/** The condition of a link between two nodes. */
export type LinkState = 'whole' | 'cut' | 'slow';

/** A deed and its time, in virtual ms since the run began: a multiple of `DEED_STEP_MS`. */
export type TimedDeed = Deed & { readonly atMs: number };

/** Deeds happen at multiples of this, so that a replay does them between the same events. */
export const DEED_STEP_MS = 5;

/** The shape of a simulated cluster. */
export interface RunSetup {
  /** Decides all chance. */
  readonly seed: number;
  readonly nodes: number;
  readonly groups: number;
  /** Whether nodes ask if an election could be won before they start one. */
  readonly preVote: boolean;
}

/** Everything that decides a run: the same plan is the same run, on every machine. */
export interface RunPlan extends RunSetup {
  /** In order of time. */
  readonly deeds: readonly TimedDeed[];
}

/** Limits for a plan from outside, such as one in a link. */
const LIMITS = { nodes: 7, groups: 16, deeds: 500, text: 200, ms: 600_000 } as const;

/** A plan as text for a link. */
export function planText(plan: RunPlan): string {
  const { seed, nodes, groups, preVote, deeds } = plan;
  return JSON.stringify([seed, nodes, groups, preVote ? 1 : 0, deeds]);
}

/** Reads a plan from a link. @returns undefined if it is not one */
export function parsePlan(text: string): RunPlan | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (!Array.isArray(value) || value.length !== 5) return undefined;
  const [seed, nodes, groups, preVote, deeds] = value as unknown[];
  if (!isInteger(seed, 0, Number.MAX_SAFE_INTEGER) || !isInteger(nodes, 1, LIMITS.nodes)) return undefined;
  if (!isInteger(groups, 1, LIMITS.groups) || (preVote !== 0 && preVote !== 1)) return undefined;
  if (!Array.isArray(deeds) || deeds.length > LIMITS.deeds || !deeds.every(isDeed)) return undefined;
  const isSorted = deeds.every((deed, at) => deed.atMs >= (deeds[at - 1]?.atMs ?? 0));
  return isSorted ? { seed, nodes, groups, preVote: preVote === 1, deeds } : undefined;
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

function isDeed(value: unknown): value is TimedDeed {
  if (typeof value !== 'object' || value === null) return false;
  const deed = value as Readonly<Record<string, unknown>>;
  if (!isInteger(deed['atMs'], 0, LIMITS.ms) || deed['atMs'] % DEED_STEP_MS !== 0) return false;
  switch (deed['kind']) {
    case 'kill':
    case 'start':
    case 'wipe':
    case 'pause':
    case 'resume':
      return isNode(deed['node']);
    case 'add':
      return true;
    case 'split':
      return isInteger(deed['group'], 1, LIMITS.groups);
    case 'link':
      return isNode(deed['a']) && isNode(deed['b']) && ['whole', 'cut', 'slow'].includes(String(deed['state']));
    case 'put':
      return (
        isText(deed['key']) &&
        isText(deed['value']) &&
        (deed['timeoutMs'] === undefined || isInteger(deed['timeoutMs'], 1, 60_000))
      );
    case 'get':
    case 'delete':
      return isText(deed['key']);
    default:
      return false;
  }
}

/** Whether two plans are of the same cluster, whatever is done to it. */
export function sameSetup(a: RunSetup, b: RunSetup): boolean {
  return a.seed === b.seed && a.nodes === b.nodes && a.groups === b.groups && a.preVote === b.preVote;
}
