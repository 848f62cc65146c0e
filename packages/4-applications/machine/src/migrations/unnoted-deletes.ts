import type { FieldPath } from '@flotilla/machine-format/internal';
import type { AnyMachine } from '../machine-types.js';

/**
 * Release 0.6 did not note which fields of `initial` a command had deleted, so the commands are the only evidence of
 * why its states lack a field. An inner field may have gone with an assignment, which leaves no such trace.
 */
export function fieldsThatNoCommandDeletes(machine: AnyMachine, paths: readonly FieldPath[]): readonly FieldPath[] {
  const source = Object.values(machine.commands).join('\n');
  if (machine.migrate !== undefined || /\bdelete\s+[\w$]+\s*\[|\bdeleteProperty\b/.test(source)) return [];
  const named = Array.from(source.matchAll(/\bdelete\s+[\w$]+\s*\??\.\s*([\p{ID_Continue}$]+)/gu), ([, name]) => name);
  return paths.filter(([name, inner]) => inner === undefined && !named.includes(name));
}
