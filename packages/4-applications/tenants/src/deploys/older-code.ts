// JavaScript drops an argument or a property that a function does not read. Older code would acknowledge a call of a
// newer release, and store it without its new value. The text of a function cannot tell what it reads, so the rule is:
// older code runs such a call only if it has the function, and the application has made such a call before.
import { shown } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import { argumentsOf, type KnownCalls } from './known-calls.js';
import { ANY_PARAMETERS, type DeployedRelease, type Release } from './release.js';

/** Tells which calls of a newer release an older one cannot run. */
export class OlderCode {
  readonly #known: Pick<KnownCalls, 'unknownPartOf'>;
  readonly #firstDeploy: number;
  /** The number of parameters, by function. */
  readonly #older: ReadonlyMap<string, number>;
  readonly #newer: ReadonlyMap<string, number>;

  constructor(older: DeployedRelease, newer: Release, known: Pick<KnownCalls, 'unknownPartOf'>) {
    this.#known = known;
    this.#firstDeploy = older.firstDeploy;
    this.#older = parametersOf(older);
    this.#newer = parametersOf(newer);
  }

  /** Why the older release cannot run a call; undefined if nothing speaks against it. */
  obstacleTo(call: Call): string | undefined {
    const [older, newer] = [this.#older.get(call.name), this.#newer.get(call.name)];
    if (newer === undefined) return undefined;
    if (older === undefined) return 'is new';
    // An earlier release may have made this call, before the parameter was removed.
    const hasNewParameter = older < newer && newer < ANY_PARAMETERS;
    if (
      hasNewParameter &&
      argumentsOf(call)
        .slice(older, newer)
        .some((value) => value !== undefined)
    )
      return 'has a new argument';
    const unknown = this.#known.unknownPartOf(call, this.#firstDeploy, older < ANY_PARAMETERS ? older : 0);
    if (unknown === undefined) return undefined;
    const part =
      unknown.property === undefined ? `argument ${unknown.position + 1}` : `the property ${shown(unknown.property)}`;
    return `has ${part}, which no call of the older release has had`;
  }
}

function parametersOf({ functions }: Release): Map<string, number> {
  return new Map(functions.map(({ name, parameters }) => [name, parameters]));
}
