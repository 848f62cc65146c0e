import type { AnyMachine } from '../machine-types.js';
import { parametersOfEffect } from '../instance/parameters.js';

/** The function that runs an effect. */
export interface FoundEffect {
  readonly run: object;
  /** How many parameters it declares. Infinity for a later version, which is free to drop a parameter. */
  readonly parameters: number;
}

/**
 * The effect of the version that has ordered it, or of the nearest version that still has it.
 *
 * @param versions The oldest first
 */
export function effectAmong(versions: readonly AnyMachine[], name: string, orderedIn: number): FoundEffect | undefined {
  // Code that is older than the order would misread the arguments.
  if (versions.every(({ version }) => version < orderedIn)) return undefined;
  const having = versions.filter(({ effects = {} }) => Object.hasOwn(effects, name));
  const nearest = having.find(({ version }) => version >= orderedIn) ?? having.at(-1);
  if (nearest === undefined) return undefined;
  const run = nearest.effects?.[name] as object;
  return { run, parameters: nearest.version > orderedIn ? Infinity : parametersOfEffect(run).declared };
}
