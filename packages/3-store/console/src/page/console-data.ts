import type { NodeStatus } from '@flotilla/cluster';

/** The parts of a server's `/status` that the console shows. */
export type ConsoleStatus = Pick<
  NodeStatus,
  | 'id'
  | 'name'
  | 'lifecycle'
  | 'lifecycleDetail'
  | 'groups'
  | 'peers'
  | 'otherGroups'
  | 'moves'
  | 'splits'
  | 'splitCopies'
  | 'replicationFactor'
> & {
  readonly version: string;
  readonly uptimeMs: number;
  /** Set if the server runs typed machines, or has tenants. */
  readonly machines?: {
    readonly tenants?: { readonly isDiskLow: boolean };
    readonly databases?: Readonly<Record<string, unknown>>;
  };
  readonly disk?: { readonly freeBytes: number; readonly sizeBytes: number } | null;
  /** Set if the server has automatic backups. Times are in ms since 1970. */
  readonly backups?: {
    readonly to: string;
    readonly everyMs: number;
    readonly isEncrypted: boolean;
    readonly lastGoodMs: number | null;
    readonly clockMs: number;
    readonly failure: string | null;
  };
  readonly memory?: {
    readonly state: 'room' | 'low' | 'exceeded';
    readonly quotas: readonly { readonly quota: string; readonly used: number; readonly limit: number }[];
  };
  readonly health: {
    readonly state: 'healthy' | 'degraded' | 'unavailable';
    readonly problems: readonly {
      readonly kind: string;
      readonly severity: string;
      readonly message: string;
      readonly advice: string;
      readonly groups: readonly number[];
    }[];
    readonly healing: readonly string[];
  };
};

type HeldGroup = NodeStatus['groups'][number];

/** A group of the cluster. Term and log are known only if this server holds a replica. */
export type ConsoleGroup = NonNullable<NodeStatus['otherGroups']>[number] & Partial<HeldGroup>;

/** All groups of the cluster, ascending. */
export function groupsOf({ groups, otherGroups = [], health }: ConsoleStatus): readonly ConsoleGroup[] {
  // A replica may remember a leader that is gone.
  const leaderless = new Set(
    health.problems.flatMap(({ kind, groups: ids }) => (kind === 'no_quorum' || kind === 'no_leader' ? ids : [])),
  );
  return [...groups, ...otherGroups]
    .map((group) => (leaderless.has(group.group) ? { ...group, leader: 0 } : group))
    .sort((a, b) => a.group - b.group);
}

/** The other servers, without those that were taken out. */
export function peersOf({ peers }: ConsoleStatus): ConsoleStatus['peers'] {
  return peers.filter(({ state }) => state !== 'decommissioned');
}

/** One server's answers of one moment. */
export interface ConsoleData {
  /** Undefined while the server starts. */
  readonly status: ConsoleStatus | undefined;
  /** Why there is no status. */
  readonly waitsFor: string;
  readonly metrics: readonly Sample[];
}

/** A sample of the text format of Prometheus. */
export interface Sample {
  readonly name: string;
  readonly labels: ReadonlyMap<string, string>;
  readonly value: number;
}

/** Asks the server that sent this page. Rejects if it does not answer. */
export async function readConsoleData(signal: AbortSignal): Promise<ConsoleData> {
  const [status, metrics] = await Promise.all([fetch('/status', { signal }), fetch('/metrics?groups=sum', { signal })]);
  const samples = samplesOf(await metrics.text());
  if (!status.ok) {
    const waitsFor = (await status.text()).trim();
    // A proxy answers with an error of its own for a server that is down.
    if (!waitsFor.startsWith('not ready')) throw new Error(`/status has answered with ${status.status}`);
    return { status: undefined, waitsFor, metrics: samples };
  }
  // The server escapes marks that would reverse the text around a name. They stay escaped on the page.
  const text = (await status.text()).replaceAll(/\\(?:\\|(u[\da-f]{4}))/g, (escape, code) =>
    code === undefined ? escape : `\\${escape}`,
  );
  return { status: JSON.parse(text) as ConsoleStatus, waitsFor: '', metrics: samples };
}

/** Reads the samples of Prometheus' text format. */
function samplesOf(text: string): readonly Sample[] {
  return text.split('\n').flatMap((line) => {
    const [, name, labels = '', value] = /^([a-z_]\w*)(?:\{(.*)\})? (\S+)$/i.exec(line) ?? [];
    if (name === undefined || value === undefined) return [];
    const pairs = [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(
      ([, label = '', of = '']) => [label, of] as const,
    );
    return [{ name, labels: new Map(pairs), value: value === '+Inf' ? Infinity : Number(value) }];
  });
}
