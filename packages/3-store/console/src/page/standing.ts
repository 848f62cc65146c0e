import type { ConsoleData, ConsoleStatus } from './console-data.js';

/** What the console says of the cluster in its first card. */
export interface Standing {
  readonly kind: 'asking' | 'silent' | 'starting' | ConsoleStatus['health']['state'];
  readonly says: string;
  /** Each entry has findings, and the advice that they share. */
  readonly more: readonly { readonly findings: readonly string[]; readonly advice?: string }[];
}

const STARTING = { kind: 'starting', says: 'This server is starting.' } as const;
const STARTED: ReadonlySet<ConsoleStatus['lifecycle']> = new Set(['ready', 'failed', 'stopping']);

/** @param silence Why the last answer is old; undefined if it is current */
export function standingOf(data: ConsoleData | undefined, silence: string | undefined): Standing {
  if (silence !== undefined) {
    const advice = 'The other servers may still serve. Open the console of another one, or run "flotilla status".';
    return { kind: 'silent', says: 'This server does not answer.', more: [{ findings: [silence], advice }] };
  }
  if (data === undefined) return { kind: 'asking', says: 'Asking the server…', more: [] };
  if (data.status === undefined) return { ...STARTING, more: [{ findings: [data.waitsFor] }] };
  const { lifecycle, health, version, replicationFactor } = data.status;
  const { state: kind, problems, healing } = health;
  const more = [
    ...Array.from(
      Map.groupBy(problems, ({ advice }) => advice),
      ([advice, some]) => ({
        findings: some.map(({ severity, message }) => (severity === 'warning' ? `Warning: ${message}` : message)),
        advice,
      }),
    ),
    ...(healing.length === 0 ? [] : [{ findings: healing }]),
  ];
  const isConnecting = kind !== 'unavailable' && problems.some((problem) => problem.kind === 'connecting');
  if (!STARTED.has(lifecycle) || isConnecting) return { ...STARTING, more };
  if (kind === 'unavailable') return { kind, says: 'Some requests to this server fail.', more };
  if (kind === 'degraded') return { kind, says: 'The cluster serves, but is degraded.', more };
  const release = `Version ${version}, replication factor ${replicationFactor}.`;
  return { kind, says: 'All groups have a leader.', more: [{ findings: [release] }, ...more] };
}
