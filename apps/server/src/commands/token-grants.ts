// Turns the flags of `flotilla token create` into grants.
import { boundsOf } from '@flotilla/client/internal/machine';
import { invalidArgument, shown, unsetOption } from '@flotilla/errors/internal';
import type { Grant, MachineGrant } from '@flotilla/tokens';
import { endsWithinName } from '@flotilla/tokens/internal';
import { flagOf } from '../config/setting.js';

const VERBS = ['read', 'write', 'lock'] as const;
/** The values of `--all`. */
export const ALL_CHOICES: readonly string[] = [...VERBS, 'instances'];
const NAME_FLAGS = ['read', 'write', 'lock', 'instances', 'instancePrefixes'] as const;

/** The flags that say what a token allows. */
export interface GrantFlags extends Partial<Record<(typeof NAME_FLAGS)[number], readonly string[]>> {
  readonly all?: readonly string[];
  readonly keyspace?: string | number;
  readonly exact?: boolean;
  readonly machine?: string;
  readonly command?: readonly string[];
  readonly query?: readonly string[];
  readonly follow?: boolean;
  readonly index?: string;
  readonly equals?: string;
  readonly state?: boolean;
}

/** @throws {FlotillaError} InvalidArgument, InvalidConfig */
export function grantsOf(flags: GrantFlags): (Grant | MachineGrant)[] {
  for (const name of NAME_FLAGS) {
    const all = name === 'instancePrefixes' ? 'instances' : name;
    if (flags[name]?.includes('') === true)
      throw unsetOption(flagOf(name), '', `grant nothing. To grant all, use --all ${all}`);
  }
  const grants = [...keyGrantsOf(flags), ...machineGrantsOf(flags), ...searchGrantsOf(flags)];
  if (grants.length > 0) return grants;
  throw invalidArgument('grants', 'the token would allow nothing: give --read, --write or --lock, or --machine');
}

function keyGrantsOf({ keyspace, exact, all = [], ...flags }: GrantFlags): Grant[] {
  const names = new Set(VERBS.flatMap((verb) => flags[verb] ?? []));
  const named = Array.from(names, (name) => ({
    ...(keyspace !== undefined && { keyspace }),
    ...(exact === true || endsWithinName(name) ? { key: name } : { prefix: name }),
    allow: VERBS.filter((verb) => flags[verb]?.includes(name)),
  }));
  const allow = VERBS.filter((verb) => all.includes(verb));
  return allow.length === 0 ? named : [{ keyspace: keyspace ?? 0, prefix: '', allow }, ...named];
}

function searchGrantsOf(flags: GrantFlags): MachineGrant[] {
  const { machine, index, equals, query = [], state } = flags;
  if ((index ?? equals ?? state) === undefined) return [];
  if (machine === undefined || index === undefined)
    throw invalidArgument('grants', 'a search needs --machine and --index');
  return [{ machine, index, ...boundsOf(flags), queries: query, state: state === true }];
}

function machineGrantsOf(flags: GrantFlags): MachineGrant[] {
  const { machine, index, command, query, follow } = flags;
  const instances = instancesOf(flags);
  const allowed = command ?? query ?? follow;
  const isOnlySearch = index !== undefined && (command ?? follow) === undefined;
  if (instances.length === 0 && (isOnlySearch || (machine ?? allowed) === undefined)) return [];
  if (machine === undefined || instances.length === 0 || allowed === undefined) {
    throw invalidArgument('grants', 'give --machine and --instances together with --command, --query or --follow');
  }
  return instances.map((which) => ({
    machine,
    ...which,
    commands: command ?? [],
    queries: query ?? [],
    follow: follow === true,
  }));
}

function instancesOf(flags: GrantFlags): Pick<MachineGrant, 'key' | 'prefix' | 'all'>[] {
  const { instances = [], instancePrefixes = [], all = [], exact } = flags;
  const unclear = exact === true ? undefined : instances.find((key) => /[/:]$/.test(key));
  if (unclear !== undefined) {
    throw invalidArgument(
      '--instances',
      `--instances takes whole keys, and ${shown(unclear)} looks like a prefix. Use --instance-prefixes, or add --exact`,
    );
  }
  const unended = instancePrefixes.find(endsWithinName);
  if (unended !== undefined) {
    throw invalidArgument(
      '--instance-prefixes',
      `the prefix ${shown(unended)} would also open ${shown(`${unended}-2`)}. End it with a separator such as /, or use --instances`,
    );
  }
  return [
    ...(all.includes('instances') ? [{ all: true } as const] : []),
    ...instances.map((key) => ({ key })),
    ...instancePrefixes.map((prefix) => ({ prefix })),
  ];
}
