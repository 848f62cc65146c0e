import type { VNode } from 'preact';
import { Dated } from '../view/dated.js';
import { Table } from '../view/table.js';
import type { ApiReader } from './api-reader.js';
import { printable } from './shown-text.js';
import { usePolling } from './use-polling.js';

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
}

const STATES = { accepted: undefined, checking: 'being checked', refused: 'refused' };

/** The releases of one database on all members. It shows nothing if the page may not read them. */
export function ReleasesView({ api, database }: ReleasesViewProps): VNode | null {
  const { answer, ageMs } = usePolling<Releases>(api, 'releases', { database });
  const { releases = [], canaryGroups = [] } = answer ?? {};
  if (releases.length === 0) return null;
  const hasCanary = canaryGroups.length > 0;
  return (
    <Dated ageMs={ageMs}>
      <section class="card" aria-label="Releases">
        <h2>Releases</h2>
        <Table
          of="figures"
          titles={['Release', 'Members', 'State', 'Migrations', ...(hasCanary ? ['Calls', 'Failures'] : [])]}
          rows={releases.map((release) => [...cellsOf(release), ...(hasCanary ? countsOf(release) : [])])}
        />
        {hasCanary ? (
          <p class="note">
            The canary is {canaryGroups.length === 1 ? 'group' : 'groups'} {canaryGroups.join(', ')}: a held release
            runs no other tenants. Go on with <code>flotilla release promote</code> or{' '}
            <code>flotilla release withdraw RELEASE</code>.
          </p>
        ) : null}
      </section>
    </Dated>
  );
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
