import { check, invalidArgument, POSITIVE, record, TEXT } from '@flotilla/errors/internal';
import {
  DIRECTORY_KEYSPACE,
  NO_ROLLOUT,
  RECORD_PREFIXES,
  ROLLOUT_KEY,
  type RolloutRecord,
  shownReleaseId,
} from '@flotilla/protocol/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { AdminClient, NodeReport } from '../admin/admin-api.js';
import type { ClusterView } from '../cluster-view/cluster-view.js';
import type { ScopedClient } from '../core/scoped-client.js';
import { CALL_RULES } from '../data/arguments.js';
import { RESTRAINT } from '../data/foreign-options.js';
import { callRules, checkCall } from '../data/option-rules.js';
import type { CallOptions } from '../data/requests.js';
import { compare, missing, op } from '../data/txn-builder.js';
import type { Releases, RolloutState } from './releases-api.js';
import { type MemberRelease, withHold, withoutHold, withReinstated, withWithdrawn } from './rollout-changes.js';

/** How often the members are asked whether they have heard of a change, and for how long at most (ms). */
const CONFIRMING = { pollMs: 100, mostMs: 5_000 };

/** What this file reads of a member's status. */
interface ReportedMachines {
  readonly tenants?: ReportedDeploys;
  readonly databases?: Readonly<Record<string, ReportedDeploys>>;
  readonly typedMachines?: Readonly<Record<string, ReportedDeploys>>;
}

interface ReportedDeploys {
  readonly release?: ReportedRelease;
  readonly rollout?: { readonly version: number };
}

interface ReportedRelease {
  readonly state: string;
  readonly id?: string;
  readonly name?: string;
  readonly sameBuild?: readonly string[];
}

/** What it reads of the record of a machine's deploys. */
interface Deploys {
  readonly firstDeploys: readonly (readonly [release: number, deploy: number])[];
  readonly members: Readonly<Record<number, { readonly release: number; readonly name?: string }>>;
}

interface ReleaseParts {
  readonly client: ScopedClient;
  readonly view: Pick<ClusterView, 'dataGroups'>;
  readonly runtime: Runtime;
}

type Change = (before: RolloutRecord, releases: readonly MemberRelease[]) => RolloutRecord;

export function releasesOf(parts: ReleaseParts): Releases {
  return {
    async hold(share, options) {
      const { groups } = record('share', share) as typeof share;
      check('groups', groups, POSITIVE);
      return await change(parts, (before, all) => withHold(before, groups, parts.view.dataGroups(), all), options);
    },
    promote: (options) => change(parts, withoutHold, options),
    async withdraw(release, options) {
      check('release', release, TEXT);
      return await change(parts, (before, all) => withWithdrawn(before, release, all), options);
    },
    async reinstate(release, options) {
      check('release', release, TEXT);
      return await change(parts, (before, all) => withReinstated(before, release, all), options);
    },
  };
}

async function change(parts: ReleaseParts, changed: Change, options: CallOptions = {}): Promise<RolloutState> {
  checkCall(options, callRules('changing a rollout', CALL_RULES, RESTRAINT, 'force|databases?'));
  const [{ client }, call] = [parts, { ...options, keyspace: DIRECTORY_KEYSPACE }];
  for (;;) {
    const stored = await client.get(ROLLOUT_KEY, call);
    const deploys = [];
    for (const { deploys: prefix } of Object.values(RECORD_PREFIXES))
      for await (const pair of client.scan({ prefix }, call)) deploys.push(pair);
    const reports = await reportsOf(client.admin, options);
    if (deploys.length === 0) throw invalidArgument('release', 'this cluster has no typed machine and no database');
    const releases = deploys.flatMap((pair) => releasesIn(pair.keyText().split('/')[1] ?? '', pair.json(), reports));
    const before = stored?.json<RolloutRecord>() ?? NO_ROLLOUT;
    let next = changed(before, releases);
    if (JSON.stringify(next) !== JSON.stringify(before)) {
      next = { ...next, version: before.version + 1 };
      // A member that passes its check meanwhile would not have heard of a hold.
      const { succeeded } = await client
        .txn()
        .if(
          stored === undefined ? missing(ROLLOUT_KEY) : compare(ROLLOUT_KEY, 'version', '=', stored.version),
          ...deploys.map(({ key, version }) => compare(key, 'version', '=', version)),
        )
        .do(op.put(ROLLOUT_KEY, JSON.stringify(next)))
        .commit(call);
      if (!succeeded) continue;
    }
    await untilHeard(parts, next.version, options);
    return { groups: next.canary?.groups ?? [], withdrawn: next.withdrawn };
  }
}

/** The timeout of the caller is left out, since a frozen member would use it up. */
async function reportsOf(admin: AdminClient, { signal }: CallOptions): Promise<NodeReport[]> {
  const answers = await admin.statuses(signal && { signal });
  return answers.flatMap((answer) => (answer.reachable ? [answer.report] : []));
}

function releasesIn(machine: string, deploys: Deploys, reports: readonly NodeReport[]): MemberRelease[] {
  const firstDeploys = new Map(deploys.firstDeploys.map(([id, deploy]) => [shownReleaseId(id), deploy]));
  const ofSilent = Object.entries(deploys.members)
    .filter(([member]) => !reports.some(({ id }) => id === Number(member)))
    .map(([member, { release, name }]) => ({
      member: Number(member),
      id: shownReleaseId(release),
      name,
      isRunning: false,
      sameBuild: [],
    }));
  const ofAnswering = reports.flatMap((report) => {
    const { databases, typedMachines } = machinesIn(report);
    const { id, name, state, sameBuild = [] } = { ...databases, ...typedMachines }[machine]?.release ?? {};
    return id === undefined ? [] : [{ member: report.id, id, name, isRunning: state === 'accepted', sameBuild }];
  });
  return [...ofAnswering, ...ofSilent].map((each) => ({ ...each, machine, firstDeploy: firstDeploys.get(each.id) }));
}

/** A member that has not heard of it by then is starting or cut off, and reads the record before it runs a call. */
async function untilHeard({ client, runtime }: ReleaseParts, version: number, options: CallOptions): Promise<void> {
  const lags = (report: NodeReport): boolean => {
    const { tenants, typedMachines = {} } = machinesIn(report);
    const any = tenants ?? Object.values(typedMachines)[0];
    return any !== undefined && (any.rollout?.version ?? 0) < version;
  };
  const until = runtime.now() + CONFIRMING.mostMs;
  while ((await reportsOf(client.admin, options)).some(lags) && runtime.now() < until)
    await delay(runtime, CONFIRMING.pollMs);
}

function machinesIn(report: NodeReport): ReportedMachines {
  return (report['machines'] as ReportedMachines | undefined) ?? {};
}
