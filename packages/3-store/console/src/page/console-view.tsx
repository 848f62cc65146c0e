import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { BackupsView } from '../data/backups-view.js';
import { DataView } from '../data/data-view.js';
import { DiskView } from '../data/disk-view.js';
import { ApplicationCard } from '../data/machine-totals.js';
import { MemoryView } from '../data/memory-view.js';
import { sizeText } from '../data/shown-text.js';
import { type Choice, Ring } from '../view/ring.js';
import { Table } from '../view/table.js';
import { TimeLine } from '../view/time-line.js';
import {
  type ConsoleData,
  type ConsoleStatus,
  groupsOf,
  peersOf,
  readConsoleData,
  type Sample,
} from './console-data.js';
import { FinishedMoves } from './finished-moves.js';
import { GroupRanking } from './group-ranking.js';
import { latencies } from './latency.js';
import { namesOf, StatusRecorder } from './status-recorder.js';
import { Tabs, useTab } from './tabs.js';

/** How often the server is asked (ms). */
const EVERY_MS = 1_000;
/** How often the instances of machines are counted, which asks all members (ms). */
const COUNT_EVERY_MS = 5_000;
/** Latencies cover this many answers of the server. */
const LATENCY_ANSWERS = 30;
const PX_PER_MS = 0.01;

interface Shown {
  readonly data: ConsoleData | undefined;
  readonly failure: string | undefined;
  readonly timeMs: number;
}

const recorder = new StatusRecorder();
const finished = new FinishedMoves();
const ranking = new GroupRanking();

/** A view of the cluster as one server sees it, now and in the last minutes, and of its data. */
export function ConsoleView(): VNode {
  const { data, failure, timeMs, earlier } = useServer();
  const [group, showGroup] = useState(1);
  const [choice, choose] = useState<Choice>(undefined);
  const tab = useTab();
  // It stays in the page's memory, and is gone after a reload.
  const [token, setToken] = useState('');
  const [chosen, setChosen] = useState('');
  const period = Math.floor(timeMs / COUNT_EVERY_MS);
  const status = data?.status;
  const tenants = status?.machines?.tenants;
  const databases = Object.keys(status?.machines?.databases ?? {});
  const chooseMachine = (machine: string): void => {
    setChosen(machine);
    location.hash = databases.includes(machine) ? 'tenants' : 'machines';
  };
  const disk = tenants && status?.disk && <DiskView disk={status.disk} isLow={tenants.isDiskLow} />;
  return (
    <>
      <header>
        <h1>Flotilla</h1>
        <p>
          {status === undefined
            ? 'Console'
            : `The cluster as ${namesOf(status).get(status.id) ?? 'this server'} sees it`}
        </p>
        <Tabs shown={tab} hasTenants={databases.length > 0} />
      </header>
      <main class="console">
        <section class="card" role="status" data-testid="standing">
          <Availability status={status} waitsFor={data?.waitsFor ?? ''} failure={failure} />
        </section>
        {tab === 'cluster' ? null : (
          <>
            <DataView {...{ tab, token, setToken, chosen, period, databases }} choose={chooseMachine} />
            {tab === 'tenants' ? disk : status?.memory && <MemoryView memory={status.memory} />}
          </>
        )}
        {status === undefined || tab !== 'cluster' ? null : (
          <>
            <div class="stage">
              <div class="card picture">
                <Ring
                  {...{ record: recorder.record, timeMs, group, choice, choose }}
                  waitMaxMs={undefined}
                  downWord="not connected"
                />
              </div>
              <Groups status={status} shown={group} show={showGroup} />
            </div>
            <div class="pair">
              <Servers status={status} metrics={data?.metrics ?? []} />
              <Requests before={earlier} now={data?.metrics ?? []} />
            </div>
            {status.machines === undefined ? null : <ApplicationCard {...{ token, period }} choose={chooseMachine} />}
            {disk}
            {status.backups && <BackupsView backups={status.backups} />}
            <Moves status={status} />
            <div class="card">
              <h2>Group {group} in the last minutes</h2>
              <TimeLine {...{ record: recorder.record, timeMs, group, choose }} pxPerMs={PX_PER_MS} />
            </div>
          </>
        )}
      </main>
    </>
  );
}

/** The latest answer of the server, and the metrics of a while ago. */
function useServer(): Shown & { readonly earlier: readonly Sample[] } {
  const [shown, setShown] = useState<Shown>({ data: undefined, failure: undefined, timeMs: 0 });
  const [history, setHistory] = useState<readonly (readonly Sample[])[]>([]);
  useEffect(() => {
    const gone = new AbortController();
    let timer = 0;
    const ask = async (): Promise<void> => {
      const timeMs = performance.now();
      try {
        const data = await readConsoleData(AbortSignal.any([gone.signal, AbortSignal.timeout(10 * EVERY_MS)]));
        if (data.status !== undefined) {
          recorder.take(data.status, timeMs);
          ranking.take(data.status);
          finished.take(data.status, new Date());
        }
        setShown({ data, failure: undefined, timeMs });
        setHistory((before) => [...before, data.metrics].slice(-LATENCY_ANSWERS));
      } catch (error) {
        // The last known state stays visible.
        if (!gone.signal.aborted) setShown((before) => ({ ...before, failure: String(error) }));
      }
      if (!gone.signal.aborted) timer = window.setTimeout(() => void ask(), EVERY_MS);
    };
    void ask();
    return () => {
      gone.abort();
      clearTimeout(timer);
    };
  }, []);
  return { ...shown, earlier: history[0] ?? [] };
}

function Availability(props: {
  readonly status: ConsoleStatus | undefined;
  readonly waitsFor: string;
  readonly failure: string | undefined;
}): VNode {
  const { status, waitsFor, failure } = props;
  if (failure !== undefined) return <Says kind="lost" says="This server does not answer." more={[failure]} />;
  if (status === undefined) return <Says kind="none" says="This server is starting." more={[waitsFor]} />;
  const { state, problems } = status.health;
  const more = problems.map(({ message }) => message);
  if (state === 'unavailable') return <Says kind="lost" says="Some requests fail." more={more} />;
  if (state === 'degraded') return <Says kind="lost" says="The cluster serves, but is degraded." more={more} />;
  const release = `Version ${status.version}, replication factor ${status.replicationFactor}.`;
  const warnings = more.map((message) => `Warning: ${message}`);
  return <Says kind="all" says="All groups have a leader." more={[release, ...warnings]} />;
}

function Says({
  kind,
  says,
  more,
}: {
  readonly kind: string;
  readonly says: string;
  readonly more: readonly string[];
}): VNode {
  return (
    <div class={`availability ${kind}`}>
      <p class="says">{says}</p>
      {more.map((text) => (
        <p class="more" key={text}>
          {text}
        </p>
      ))}
    </div>
  );
}

/** A default cluster with databases has 16 groups, and the group for its metadata. */
const UNSCROLLED_GROUPS_MAX = 17;

function Groups(props: {
  readonly status: ConsoleStatus;
  readonly shown: number;
  readonly show: (group: number) => void;
}): VNode {
  const { status, shown, show } = props;
  const names = namesOf(status);
  const nameOf = (id: number): string => names.get(id) ?? `node ${id}`;
  const groups = ranking.shown(status, shown);
  const total = groupsOf(status).length;
  const rows = groups.map((group) => [
    group.group === 0 ? (
      'metadata'
    ) : (
      <button type="button" aria-pressed={shown === group.group} onClick={() => show(group.group)}>
        group {group.group}
      </button>
    ),
    group.leader === 0 ? <em>none</em> : nameOf(group.leader),
    group.term ?? '–',
    group.commitIndex ?? '–',
    group.lag ?? '–',
    group.group === 0 ? null : group.vshardCount,
    <>
      {group.voters.map(nameOf).join(', ')}
      {group.learners.length === 0 ? null : ` · learners: ${group.learners.map(nameOf).join(', ')}`}
      {typeof group.stopped !== 'string' ? null : <em> stopped: {group.stopped}</em>}
    </>,
  ]);
  const scrolls = groups.length > UNSCROLLED_GROUPS_MAX;
  return (
    <section class={scrolls ? 'card groups many' : 'card groups'} aria-label="Groups">
      {scrolls ? <p class="scroll-hint">Scroll the table for more groups ↓</p> : null}
      {groups.length === total ? null : (
        <p class="note">
          {groups.length} of {total} groups, the troubled and the busy ones first.{' '}
          <label>
            Show group{' '}
            <input
              type="number"
              min={1}
              value={shown}
              onChange={({ currentTarget }) => show(currentTarget.valueAsNumber || 1)}
            />
          </label>
        </p>
      )}
      <Table
        of="figures"
        titles={['Group', 'Leader', 'Term', 'Committed', 'Behind', 'vShards', 'Voters']}
        rows={rows}
        testIds={groups.map(({ group }) => `group-${group}`)}
      />
      <p class="note">
        “Behind”: entries that are committed, and that this server has not applied yet. “–”: this server has no replica
        of the group.
      </p>
    </section>
  );
}

const PHASES = {
  starting: 'opening the new replica',
  copying: 'copying the data',
  leaving: 'removing the old replica',
} as const;

/** Groups that move now, and those that have arrived since the page was opened. */
function Moves({ status }: { readonly status: ConsoleStatus }): VNode {
  const names = namesOf(status);
  const list = (ids: readonly number[]): string => ids.map((id) => names.get(id) ?? `node ${id}`).join(', ') || '–';
  const rows = [
    ...(status.splits ?? []).map(({ group, child }) => ({
      group,
      from: [],
      to: [],
      state: `splitting off group ${child}`,
    })),
    ...(status.moves ?? []).map((move) => ({ ...move, state: PHASES[move.phase] })),
    ...finished.latest.map((move) => ({ ...move, state: `done at ${move.at.toLocaleTimeString()}` })),
  ].map(({ group, from, to, state }) => [group === 0 ? 'metadata' : `group ${group}`, list(from), list(to), state]);
  return (
    <section class="card" aria-label="Moves">
      <h2>Moves</h2>
      {rows.length === 0 ? (
        <p class="note">No group is moving.</p>
      ) : (
        <Table of="figures" titles={['Group', 'From', 'To', 'State']} rows={rows} />
      )}
    </section>
  );
}

/** The other servers, the links to them, and how far each is behind in the groups that this one leads. */
function Servers({ status, metrics }: { readonly status: ConsoleStatus; readonly metrics: readonly Sample[] }): VNode {
  const names = namesOf(status);
  const behind = new Map(
    metrics
      .filter(({ name }) => name === 'flotilla_peer_lag_entries')
      .map(({ labels, value }) => [Number(labels.get('peer')), value]),
  );
  return (
    <section class="card" aria-label="Servers">
      <h2>Other servers</h2>
      <Table
        of="figures"
        titles={['Server', 'State', 'Address', 'Round trip', 'Backlog', 'Behind']}
        rows={peersOf(status).map(({ id, state, alive, address, addresses, error, roundTripMs, backlogBytes }) => [
          names.get(id) ?? '',
          alive === true ? state : `${state}, not connected${error === null ? '' : `: ${error}`}`,
          address ?? addresses[0] ?? '',
          typeof roundTripMs === 'number' ? msText(roundTripMs) : '',
          typeof backlogBytes === 'number' ? sizeText(backlogBytes) : '',
          behind.has(id) ? `${behind.get(id) ?? 0} entries` : '',
        ])}
      />
    </section>
  );
}

/** How long requests took since the oldest answer that is kept. */
function Requests({ before, now }: { readonly before: readonly Sample[]; readonly now: readonly Sample[] }): VNode {
  const found = latencies(before, now);
  return (
    <section class="card" aria-label="Requests">
      <h2>Requests to this server in the last {LATENCY_ANSWERS} seconds</h2>
      {found.length === 0 ? (
        <p class="note">None.</p>
      ) : (
        <Table
          of="figures"
          titles={['Kind', 'Requests', 'Half took at most', '99 % took at most']}
          rows={found.map(({ kind, count, medianMs, p99Ms }) => [kind, String(count), msText(medianMs), msText(p99Ms)])}
        />
      )}
    </section>
  );
}

function msText(ms: number): string {
  return ms === Infinity ? 'longer than measured' : `${Number(ms.toPrecision(3))} ms`;
}
