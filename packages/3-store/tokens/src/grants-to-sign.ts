// The rules that only signing applies, so that a token which is already signed keeps its meaning.
import { check, invalidArgument, isRecord, type Rule, shown } from '@flotilla/errors/internal';
import type { Grant, MachineGrant } from '@flotilla/protocol';
import { readGrants } from './claims.js';

const TRUE: Rule = { must: 'be true, or be left out', holds: (value) => value === true };

/** Whether a prefix would also cover longer names, as `acme` covers `acme-labs`. */
export function endsWithinName(prefix: string): boolean {
  return /[\p{L}\p{M}\p{N}]$/u.test(prefix);
}

/** The claim `grants`. Refuses a grant that would open more than it names. @throws {FlotillaError} InvalidArgument */
export function grantsToSign(given: readonly (Grant | MachineGrant)[]): (Grant | MachineGrant)[] {
  const grants = readGrants(Array.isArray(given) ? given.map(withAllAsPrefix) : given);
  for (const [index, grant] of given.entries()) checkPrefix(`grants[${index}].prefix`, grant);
  return grants;
}

/** In a token, the empty prefix stands for all instances. */
function withAllAsPrefix(grant: unknown, index: number): unknown {
  if (!isRecord(grant) || !('machine' in grant) || !('all' in grant)) return grant;
  const { all, ...rest } = grant;
  const name = `grants[${index}]`;
  check(`${name}.all`, all, TRUE);
  const other = ['key', 'prefix', 'index'].find((field) => field in rest);
  if (other !== undefined) throw invalidArgument(name, `${name} has both all and ${other}; give one of them`);
  return { ...rest, prefix: '' };
}

function checkPrefix(name: string, grant: Grant | MachineGrant): void {
  const { prefix } = grant;
  if (prefix === '' && !('keyspace' in grant)) {
    const way = 'machine' in grant ? 'all instances, write all: true in its place' : 'all keys, add keyspace: 0';
    throw invalidArgument(name, `${name} is empty, as from a variable that is not set. To grant ${way}`);
  }
  if (prefix === undefined || !('machine' in grant) || !endsWithinName(prefix)) return;
  throw invalidArgument(
    name,
    `${name} ${shown(prefix)} ends in a letter or digit, so it would also open ${shown(`${prefix}-2`)}. ` +
      'For one instance, give key in its place. For several, end the prefix with a separator such as /',
  );
}
