// JavaScript drops an argument or a property that a function does not read. Older code would acknowledge a call of a
// newer release, and store it without its new value. The text of a function cannot tell what it reads, so the rule is:
// older code runs such a call only if it has the function, and the application has made such a call before.
//
// Callers may also have sent a property long before any code read it. A release that begins to store it usually adds a
// migration, so beside a migration, older code runs only what that cannot concern.
import { shown } from '@flotilla/errors/internal';
import type { Call } from '@flotilla/protocol/internal';
import { addedColumns } from './added-columns.js';
import { propertyAmong } from './call-shapes.js';
import type { KnownCalls } from './known-calls.js';
import { ANY_PARAMETERS, type DeployedRelease, type FunctionOutline, type Release, wordOf } from './release.js';

/** Why older code cannot run a call. */
export interface Obstacle {
  /** It follows the name of the function. */
  readonly reason: string;
  /** Set if the call could run, were this argument declared as plain data. */
  readonly position?: number;
}

export type CallHistory = Pick<KnownCalls, 'unknownPartOf' | 'argumentsOf'>;

/** Tells which calls of a newer release an older one cannot run. */
export class OlderCode {
  readonly #known: CallHistory;
  readonly #firstDeploy: number;
  readonly #older: ReadonlyMap<string, FunctionOutline>;
  readonly #newer: ReadonlyMap<string, FunctionOutline>;
  /** Undefined unless the calls run on migrations that only the newer release has. */
  readonly #addedColumns: ReturnType<typeof addedColumns> | undefined;

  constructor(older: DeployedRelease, newer: Release, known: CallHistory, addsMigrations: boolean = false) {
    this.#known = known;
    this.#firstDeploy = older.firstDeploy;
    this.#older = outlinesOf(older);
    this.#newer = outlinesOf(newer);
    this.#addedColumns = addsMigrations ? addedColumns(older, newer) : undefined;
  }

  /** Undefined if nothing speaks against the call. */
  obstacleTo(call: Call): Obstacle | undefined {
    const [older, newer] = [this.#older.get(call.name), this.#newer.get(call.name)];
    if (newer === undefined) return undefined;
    if (older === undefined) return { reason: 'is new' };
    const args = this.#known.argumentsOf(call);
    // An earlier release may have made this call, before the parameter was removed.
    const added = newer.parameters < ANY_PARAMETERS ? args.slice(older.parameters, newer.parameters) : [];
    if (added.some((value) => value !== undefined)) return { reason: 'has a new argument' };
    return this.#unknownPartOf(call, older) ?? this.#besideMigration(args, older, newer);
  }

  #unknownPartOf(call: Call, older: FunctionOutline): Obstacle | undefined {
    const unknown = this.#known.unknownPartOf(call, this.#firstDeploy, { declared: declaredBy(older) });
    if (unknown === undefined) return undefined;
    const { position, property } = unknown;
    const part = property === undefined ? `argument ${position + 1}` : `the property ${shown(property)}`;
    const reason = `has ${part}, which no call of the older release has had`;
    return property === undefined ? { reason } : { reason, position };
  }

  #besideMigration(args: readonly unknown[], older: FunctionOutline, newer: FunctionOutline): Obstacle | undefined {
    if (this.#addedColumns === undefined) return undefined;
    if (newer.words.some((word) => !older.words.includes(word)))
      return { reason: 'has changed in a release that adds a migration' };
    const columns = this.#addedColumns(older.words);
    const property = columns.length > 0 ? propertyAmong(args, (name) => columns.includes(wordOf(name))) : undefined;
    return property === undefined
      ? undefined
      : { reason: `has the property ${shown(property)}, for which the newer release adds a column` };
  }
}

/** See `KnownToCode`. A wrapper hides the parameters of its function. */
export function declaredBy({ parameters }: FunctionOutline): number {
  return parameters < ANY_PARAMETERS ? parameters : 0;
}

function outlinesOf({ functions }: Release): Map<string, FunctionOutline> {
  return new Map(functions.map((outline) => [outline.name, outline]));
}
