import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { Table } from '../view/table.js';
import { ApiError, type ApiReader } from './api-reader.js';
import { printable } from './shown-text.js';
import { useReading } from './use-reading.js';

/** As the HTTP API lists it. */
interface Release {
  readonly id?: string;
  readonly name?: string;
  readonly members: readonly { readonly id: number; readonly name: string }[];
  readonly state: 'checking' | 'accepted' | 'refused';
  readonly standing?: 'held' | 'withdrawn';
  readonly migrations: readonly string[];
  readonly calls?: number;
  readonly failures?: number;
}

interface Releases {
  readonly releases: readonly Release[];
  readonly canaryGroups: readonly number[];
}

interface ReleasesViewProps {
  readonly api: ApiReader;
  readonly database: string;
  /** The releases are read again when it changes. */
  readonly period: number;
}

const STATES = { accepted: undefined, checking: 'being checked', refused: 'refused' };

/** The releases of one database on all members. It shows nothing if the page may not read them. */
export function ReleasesView(props: ReleasesViewProps): VNode | null {
  const { releases = [], canaryGroups = [] } = useReleases(props) ?? {};
  if (releases.length === 0) return null;
  const hasCanary = canaryGroups.length > 0;
  return (
    <section class="card" aria-label="Releases">
      <h2>Releases</h2>
      <Table
        of="figures"
        titles={['Release', 'Members', 'State', 'Migrations', ...(hasCanary ? ['Calls', 'Failures'] : [])]}
        rows={releases.map((release) => [...cellsOf(release), ...(hasCanary ? countsOf(release) : [])])}
      />
      {hasCanary ? (
        <p class="note">
          The canary is {canaryGroups.length === 1 ? 'group' : 'groups'} {canaryGroups.join(', ')}: a held release runs
          no other tenants. Go on with <code>flotilla release promote</code> or{' '}
          <code>flotilla release withdraw RELEASE</code>.
        </p>
      ) : null}
    </section>
  );
}

/** Keeps the last answer while the next one is read. */
function useReleases({ api, database, period }: ReleasesViewProps): Releases | undefined {
  const last = useMemo(() => ({ answer: undefined as Releases | undefined, isRefused: false }), [api, database]);
  // Each refusal would be a line in the server's log.
  const read = async (signal: AbortSignal): Promise<Releases | undefined> =>
    last.isRefused ? undefined : api.get('releases', { database }, signal);
  const { answer, error } = useReading(read, [api, database, period]);
  last.isRefused ||= error instanceof ApiError && error.status < 429;
  return (last.answer = answer ?? last.answer);
}

function cellsOf({ id = '–', name, members, state, standing, migrations }: Release): (VNode | string)[] {
  const states = [STATES[state], standing].filter((each) => each !== undefined);
  return [
    <code class="stored">{name === undefined ? id : `${printable(name)} (${id})`}</code>,
    members.map((member) => printable(member.name) || `node ${member.id}`).join(', '),
    states.length === 0 ? 'serving' : <em>{states.join(', ')}</em>,
    String(migrations.length),
  ];
}

function countsOf({ calls = 0, failures = 0 }: Release): string[] {
  const share = calls === 0 ? '' : ` (${Number(((100 * failures) / calls).toPrecision(3))} %)`;
  return [calls.toLocaleString(), failures.toLocaleString() + share];
}
