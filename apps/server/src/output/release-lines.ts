import { printable } from '@flotilla/node/internal';
import type { tenantTotals } from '@flotilla/node/internal/health';

type Releases = NonNullable<ReturnType<typeof tenantTotals>>['releases'];

const NAMED_MAX = 3;
const STATES = { accepted: '', checking: ', being checked', refused: ', refused' };

/** Says which members have which release and which migrations, with a line for each release. */
export function releaseLines(releases: Releases, nameOf: (node: number) => string): string[] {
  return releases.map(({ nodes, state, migrations, id, name: given }) => {
    const special = migrations.filter((name) => releases.some((other) => !other.migrations.includes(name)));
    const named = special.slice(0, NAMED_MAX).join(', ') + (special.length > NAMED_MAX ? ' and more' : '');
    const last = migrations.length === 0 ? '' : `, the last is ${migrations.at(-1)}`;
    const count = `${migrations.length} ${migrations.length === 1 ? 'migration' : 'migrations'}`;
    const detail = special.length === 0 ? last : `, with ${named}, which others lack`;
    const title = given === undefined ? id : `${given} (${id})`;
    const release = id === undefined ? '' : `; release ${title}`;
    return printable(`${nodes.map(nameOf).join(', ')}: ${count}${detail}${STATES[state]}${release}`);
  });
}
