// A database is a machine whose instances are files. This package knows its name and the names of its functions, so
// that members agree on who runs it. `@flotilla/tenants` runs its calls.
import type { TenantTypes } from '@flotilla/client';
import { defineMachine } from '../define-machine.js';
import { DEFINED_IN } from '../defining-files.js';
import type { AnyMachine, Effects } from '../machine-types.js';
import { checkPlainData } from '../plain-data.js';

/** Marks the result of `defineDatabase`, also one from another copy of this package. */
export const DATABASE: unique symbol = Symbol.for('flotilla.database');

/**
 * @param source What a member needs to run its SQL
 * @param definedIn See `filesCalling`
 * @throws {FlotillaError} InvalidArgument
 */
export function databaseMachine(
  code: TenantTypes & Pick<AnyMachine, 'plainData'> & { readonly effects?: object | undefined },
  source: object,
  definedIn: readonly string[] = [],
): AnyMachine & TenantTypes {
  const { migrations, commands, queries = {}, effects, plainData } = code;
  if (plainData !== undefined) checkPlainData(plainData, { ...commands, ...queries, ...effects });
  return {
    ...defineMachine({ initial: () => ({}), commands: {}, ...(effects && { effects: effects as Effects }) }),
    migrations,
    commands,
    queries,
    plainData,
    [DATABASE]: source,
    [DEFINED_IN]: definedIn,
  } as AnyMachine & TenantTypes;
}

export function isDatabase(machine: object | undefined): boolean {
  return machine !== undefined && DATABASE in machine;
}
