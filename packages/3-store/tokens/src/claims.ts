// The rules for the claims of a token. Signing and verifying apply the same ones.
import { check, FLAG, invalidArgument, oneOf, POSITIVE, type Rule, shown, WHOLE } from '@flotilla/errors/internal';
import type { Grant, IndexValue, MachineGrant, SubjectLimits } from '@flotilla/protocol';
import {
  DEFAULT_SUBJECT_LIMITS,
  encodeParts,
  isNamedKeyspace,
  MACHINE_NAME,
  textOfBytes,
} from '@flotilla/protocol/internal';

/** Ten years. */
export const TTL_MS_MAX: number = 3_653 * 86_400_000;
const GRANTS_MAX = 64;
/** The commands, or the queries, in one grant. */
const FUNCTIONS_MAX = 64;
const PARTS_MAX = 64;

const OBJECT: Rule = {
  must: 'be an object',
  holds: (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
};
const VERB = oneOf('read', 'write', 'lock');
const PREFIX = textOfBytes(0, 1_024);
const KEY = textOfBytes(1, 1_024);
const FUNCTION_NAME = textOfBytes(1, 256);
const KEYSPACE_NAME = textOfBytes(1, 1_024);
const KEYSPACE: Rule = {
  must: 'be the name of a keyspace, or the number of one without a name',
  // No keyspace has a name such as '7', so that grant would never apply.
  holds: (value) =>
    typeof value === 'string'
      ? KEYSPACE_NAME.holds(value) && !/^\d+$/.test(value)
      : WHOLE.holds(value) && !isNamedKeyspace(value as number),
};
const PART_IN_JSON: Rule = {
  must: 'have only parts that JSON keeps: text, finite numbers, dates, true, false and null',
  holds: (part) => part !== undefined && typeof part !== 'bigint' && part !== Infinity && part !== -Infinity,
};
const LIMIT: Rule = {
  must: 'be an integer ≥ 1, or null for no limit',
  holds: (value) => POSITIVE.holds(value) || value === null || value === Infinity,
};

/** @throws {FlotillaError} InvalidArgument */
export function readGrants(grants: unknown): (Grant | MachineGrant)[] {
  return itemsOf('grants', grants, GRANTS_MAX).map((grant, index) => {
    const isForMachine = OBJECT.holds(grant) && 'machine' in (grant as object);
    const read = !isForMachine ? readKeyGrant : 'index' in (grant as object) ? readSearchGrant : readMachineGrant;
    return read(`grants[${index}]`, grant);
  });
}

function readKeyGrant(name: string, grant: unknown): Grant {
  const fields = fieldsOf(name, grant, ['keyspace', 'prefix', 'key', 'allow']);
  const { keyspace, allow } = fields;
  if ('keyspace' in fields) check(`${name}.keyspace`, keyspace, KEYSPACE);
  const keys = keysOf(name, fields);
  const verbs = itemsOf(`${name}.allow`, allow, 3);
  for (const verb of verbs) check(`${name}.allow`, verb, VERB);
  return {
    ...(keyspace !== undefined && { keyspace: keyspace as string | number }),
    ...keys,
    allow: verbs as Grant['allow'],
  };
}

function readMachineGrant(name: string, grant: unknown): MachineGrant {
  const fields = fieldsOf(name, grant, ['machine', 'prefix', 'key', 'commands', 'queries', 'follow']);
  const { machine, follow = false } = fields;
  check(`${name}.machine`, machine, MACHINE_NAME);
  const keys = keysOf(name, fields);
  check(`${name}.follow`, follow, FLAG);
  const commands = functionNames(`${name}.commands`, fields['commands']);
  const queries = functionNames(`${name}.queries`, fields['queries']);
  if (commands.length + queries.length === 0 && follow === false) {
    throw invalidArgument(name, `${name} grants nothing; give it commands, queries or follow`);
  }
  return {
    machine: machine as string,
    ...keys,
    ...(commands.length > 0 && { commands }),
    ...(queries.length > 0 && { queries }),
    ...(follow === true && { follow }),
  };
}

function readSearchGrant(name: string, grant: unknown): MachineGrant {
  const fields = fieldsOf(name, grant, ['machine', 'index', 'equals', 'queries', 'state']);
  const { machine, index, equals, state = false } = fields;
  check(`${name}.machine`, machine, MACHINE_NAME);
  check(`${name}.index`, index, MACHINE_NAME);
  check(`${name}.state`, state, FLAG);
  if ('equals' in fields) checkEquals(`${name}.equals`, equals);
  const queries = functionNames(`${name}.queries`, fields['queries']);
  return {
    machine: machine as string,
    index: index as string,
    ...(equals !== undefined && { equals: equals as IndexValue }),
    ...(queries.length > 0 && { queries }),
    ...(state === true && { state }),
  };
}

/** A value that is missing by accident, or that JSON turns into null, would grant the entries of others. */
function checkEquals(name: string, equals: unknown): void {
  encodeParts(name, equals);
  for (const part of itemsOf(name, [equals].flat(), PARTS_MAX)) check(name, part, PART_IN_JSON);
}

function keysOf(name: string, { prefix, key }: Readonly<Record<string, unknown>>): Pick<Grant, 'prefix' | 'key'> {
  if (key === undefined) {
    check(`${name}.prefix`, prefix, PREFIX);
    return { prefix: prefix as string };
  }
  if (prefix !== undefined) throw invalidArgument(name, `${name} has both prefix and key; give one of them`);
  check(`${name}.key`, key, KEY);
  return { key: key as string };
}

function functionNames(name: string, given: unknown = []): string[] {
  const names = Array.isArray(given) && given.length === 0 ? [] : itemsOf(name, given, FUNCTIONS_MAX);
  for (const each of names) check(name, each, FUNCTION_NAME);
  return names as string[];
}

/** A lifted limit becomes a number that nobody reaches. @throws {FlotillaError} InvalidArgument */
export function readLimits(limits: unknown = {}): Partial<SubjectLimits> {
  const given = Object.entries(fieldsOf('limits', limits, Object.keys(DEFAULT_SUBJECT_LIMITS)));
  return Object.fromEntries(
    given
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => {
        check(`limits.${name}`, value, LIMIT);
        return [name, POSITIVE.holds(value) ? value : Number.MAX_SAFE_INTEGER];
      }),
  );
}

/** An unknown field may be meant as a restriction, so it is refused. */
export function fieldsOf(name: string, value: unknown, known: readonly string[]): Readonly<Record<string, unknown>> {
  check(name, value, OBJECT);
  const unknown = Object.keys(value as object).find((field) => !known.includes(field));
  if (unknown === undefined) return value as Record<string, unknown>;
  throw invalidArgument(name, `${name} has the unknown field ${shown(unknown)}; there are ${known.join(', ')}`);
}

function itemsOf(name: string, value: unknown, countMax: number): unknown[] {
  if (Array.isArray(value) && value.length >= 1 && value.length <= countMax) return Array.from(value);
  const found = Array.isArray(value) ? `${value.length} items` : shown(value);
  throw invalidArgument(name, `${name} must be an array of 1 to ${countMax} items, got ${found}`);
}
