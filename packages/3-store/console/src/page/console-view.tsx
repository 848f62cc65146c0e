import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { TokenForm, useAccess } from '../data/access.js';
import { ActionOutcome, useActions } from '../data/actions.js';
import { BackupsView } from '../data/backups-view.js';
import { DataView } from '../data/data-view.js';
import { DiskView } from '../data/disk-view.js';
import { ApplicationCard } from '../data/machine-totals.js';
import { MemoryView } from '../data/memory-view.js';
import { sizeText } from '../data/shown-text.js';
import { Dated, useOldAge } from '../view/dated.js';
import { type Choice, Ring } from '../view/ring.js';
import { Table } from '../view/table.js';
import { TimeLine } from '../view/time-line.js';
import { type ConsoleStatus, groupsOf, peersOf, type Sample } from './console-data.js';
import { FinishedMoves } from './finished-moves.js';
import { GroupRanking } from './group-ranking.js';
import { latencies } from './latency.js';
import { splitStates } from './split-states.js';
import { type Standing, standingOf } from './standing.js';
import { namesOf, StatusRecorder } from './status-recorder.js';
import { Tabs, useTab } from './tabs.js';
import { LATENCY_ANSWERS, OVERDUE_MS, useServer } from './use-server.js';

const PX_PER_MS = 0.01;

const recorder = new StatusRecorder();
const finished = new FinishedMoves();
const ranking = new GroupRanking();

function remember(status: ConsoleStatus, timeMs: number): void {
  recorder.take(status, timeMs);
  ranking.take(status);
  finished.take(status, new Date());
}

/** A view of the cluster as one server sees it, now and in the last minutes, and of its data. */
export function ConsoleView(): VNode {
  const { data, failure, heardAtMs, timeMs, history } = useServer(remember);
  const ageMs = useOldAge({ heardAtMs, hasFailed: failure !== undefined }, OVERDUE_MS);
  const silence = failure ?? (ageMs === undefined ? undefined : 'Its answer is overdue.');
  const [group, showGroup] = useState(1);
  const [choice, choose] = useState<Choice>(undefined);
  const tab = useTab();
  const access = useAccess();
  const actions = useActions();
  const [chosen, setChosen] = useState('');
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
        <StandingCard {...standingOf(data, silence)} />
        {access.refusal !== undefined && (access.hasToken || tab !== 'cluster') ? <TokenForm access={access} /> : null}
        <Dated ageMs={ageMs}>
          {tab === 'cluster' ? null : (
            <>
              <DataView {...{ tab, access, actions, chosen, databases }} choose={chooseMachine} />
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
                <Requests before={history[0] ?? []} now={data?.metrics ?? []} />
              </div>
              {status.machines === undefined ? null : <ApplicationCard api={access.api} choose={chooseMachine} />}
              {disk}
              {status.backups && <BackupsView backups={status.backups} />}
              <Moves status={status} />
              <div class="card">
                <h2>Group {group} in the last minutes</h2>
                <TimeLine {...{ record: recorder.record, timeMs, group, choose }} pxPerMs={PX_PER_MS} />
              </div>
            </>
          )}
        </Dated>
        <ActionOutcome actions={actions} />
      </main>
    </>
  );
}

const TONES: Readonly<Record<Standing['kind'], string>> = {
  asking: 'none',
  starting: 'none',
  healthy: 'all',
  silent: 'lost',
  degraded: 'lost',
  unavailable: 'lost',
};

function StandingCard({ kind, says, more }: Standing): VNode {
  return (
    <section class={`card availability ${TONES[kind]}`} role="status" data-testid="standing" data-kind={kind}>
      <p class="says">{says}</p>
      {more.map(({ findings, advice }, at) => (
        <div class="findings" key={at}>
          {findings.map((text) => (
            <p class="more" key={text}>
              {text}
            </p>
          ))}
          {advice === undefined ? null : <p class="advice">{advice}</p>}
        </div>
      ))}
    </section>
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
    group.leader === 0 ? <em>none known</em> : nameOf(group.leader),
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

/** Groups that move or split now, and those that have arrived since the page was opened. */
function Moves({ status }: { readonly status: ConsoleStatus }): VNode {
  const names = namesOf(status);
  const list = (ids: readonly number[]): string => ids.map((id) => names.get(id) ?? `node ${id}`).join(', ') || '–';
  const rows = [
    ...splitStates(status).map((split) => ({ ...split, from: [], to: [] })),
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
