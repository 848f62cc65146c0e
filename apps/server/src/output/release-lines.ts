import { printable } from '@flotilla/node/internal';
import { groupList, type TenantTotals } from '@flotilla/node/internal/health';

type Release = TenantTotals['releases'][number];

const NAMED_MAX = 3;
const STATES = { accepted: '', checking: ', being checked', refused: ', refused' };

/**
 * Says which members have which release and which migrations, with a line for each release. During a canary, further
 * lines name its groups, and compare the failures of the releases.
 */
export function releaseLines(
  { releases, rollout }: Pick<TenantTotals, 'releases' | 'rollout'>,
  nameOf: (node: number) => string,
  hasMigrations: boolean = true,
): string[] {
  const members = releases.map((release) => {
    const { nodes, state, migrations, id, standing } = release;
    const special = migrations.filter((name) => releases.some((other) => !other.migrations.includes(name)));
    const named = special.slice(0, NAMED_MAX).join(', ') + (special.length > NAMED_MAX ? ' and more' : '');
    const last = migrations.length === 0 ? '' : `, the last is ${migrations.at(-1)}`;
    const detail = special.length === 0 ? last : `, with ${named}, which others lack`;
    const title = id === undefined ? [] : [`release ${titleOf(release)}${standing ? `, ${standing}` : ''}`];
    const [first, ...rest] = [...(hasMigrations ? [counted(migrations.length, 'migration') + detail] : []), ...title];
    return `${nodes.map(nameOf).join(', ')}: ${[`${first}${STATES[state]}`, ...rest].join('; ')}`;
  });
  return [...members, ...canaryLines(releases, rollout?.canaryGroups ?? [])].map((text) => printable(text));
}

function canaryLines(releases: readonly Release[], groups: readonly number[]): string[] {
  if (groups.length === 0) return [];
  const isHeld = releases.some(({ standing }) => standing === 'held');
  const counting = releases.filter(({ state, calls }) => state === 'accepted' && calls !== undefined);
  const labelOf = (release: Release): string => `${release.standing ?? 'stable'} ${titleOf(release)}:`;
  const width = Math.max(...counting.map((release) => labelOf(release).length));
  return [
    `canary in ${groupList(groups)}${isHeld ? '' : '; no member has a held release'}`,
    ...counting.map((release) => `  ${labelOf(release).padEnd(width)} ${failuresText(release)}`),
  ];
}

function failuresText({ calls = 0, failures = 0 }: Release): string {
  const share = calls === 0 ? '' : ` (${Number(((100 * failures) / calls).toPrecision(3))} %)`;
  return `${counted(calls, 'call')}, ${failures} failed${share}`;
}

function titleOf({ id = '', name }: Release): string {
  return name === undefined ? id : `${name} (${id})`;
}

function counted(count: number, thing: string): string {
  return `${count} ${thing}${count === 1 ? '' : 's'}`;
}
