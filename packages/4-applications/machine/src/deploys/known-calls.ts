// The calls that an application has made, which its cluster keeps as JSON in the directory keyspace.
import { compare, type FlotillaClient, missing, op } from '@flotilla/client';
import { decodeValue } from '@flotilla/machine-format/internal';
import { type Call, DIRECTORY_KEYSPACE } from '@flotilla/protocol/internal';
import { backoffMs, delay } from '@flotilla/runtime/internal';
import { withoutPlainData } from '../plain-data.js';
import {
  addCall,
  addShape,
  emptyShape,
  type KnownToCode,
  removeParts,
  type Shape,
  shapeOfStored,
  type StoredShape,
  storedShapeOf,
  unknownPartOf,
} from './call-shapes.js';
import type { DeployedMachine } from './deploy-member.js';
import type { Release } from './release.js';

/** Tells the calls of an effect from those of a command with the same name. */
const OF_EFFECT = 'effect ';
/** The pause after a write, and after writes that have failed (ms). */
const PAUSES = { firstMs: 250, maxMs: 60_000 };
/** The time for one read (ms). */
const READ_MS = 3_000;
/** What was read is trusted to refuse a call for this long (ms). */
const FRESH_MS = 1_000;
/** The record's length in characters. Beyond it, a member stores no new names. */
const RECORD_LENGTH_MAX = 500_000;

/** The releases whose first deploys lie between these two were taken back. */
type TakenBack = readonly [after: number, before: number];

interface StoredCalls {
  readonly functions: readonly (readonly [name: string, shape: StoredShape])[];
  readonly takenBack?: TakenBack | undefined;
}

/** A call of a command, a query or an effect. */
export interface RecordedCall {
  readonly name: string;
  readonly args: Call['args'] | readonly unknown[];
  readonly isEffect?: boolean;
}

/** Who has made a call. */
interface CallMaker {
  /** The number of a first deploy. */
  readonly release: number;
  /** False if any release may have made the call. It then adds only the names that no release has had. */
  readonly isClaimed: boolean;
}

type Unsaved = Readonly<Record<'claimed' | 'others', Map<string, Shape>>>;

interface Calls {
  readonly functions: Map<string, Shape>;
  takenBack: TakenBack | undefined;
}

/** Records the shapes of one machine's calls. It writes only if a name is new, and no call waits for that. */
export class KnownCalls {
  readonly #member: DeployedMachine;
  readonly #ownNames: ReadonlySet<string>;
  #client: FlotillaClient | undefined;
  #stored: Calls = { functions: new Map(), takenBack: undefined };
  #readAt = -Infinity;
  #reading: Promise<void> | undefined;
  #unsaved: Unsaved = { claimed: new Map(), others: new Map() };
  #isSaving = false;

  constructor(member: DeployedMachine, { functions }: Release) {
    this.#member = member;
    const effects = Object.keys(member.definition.effects ?? {}).map((name) => OF_EFFECT + name);
    this.#ownNames = new Set([...functions.map(({ name }) => name), ...effects]);
  }

  /** Until this is called, it records nothing. */
  start(client: FlotillaClient): void {
    this.#client = client;
  }

  /** The arguments of a call that count for a deploy. The runner refuses arguments that cannot be read. */
  argumentsOf({ name, args }: RecordedCall): readonly unknown[] {
    try {
      const [values, { plainData }] = [
        Array.isArray(args) ? args : decodeValue(args as Uint8Array),
        this.#member.definition,
      ];
      if (!Array.isArray(values)) return [];
      return plainData === undefined ? values : withoutPlainData(plainData, name, values);
    } catch {
      return [];
    }
  }

  note(call: RecordedCall, { release, isClaimed }: CallMaker): void {
    const [name, args] = [nameInRecord(call), this.argumentsOf(call)];
    const { functions, takenBack } = this.#stored;
    const unknown = unknownPartOf(functions.get(name), args, isClaimed ? release : Infinity);
    if (unknown === undefined || isIn(takenBack, release)) return;
    addCall(shapeIn(isClaimed ? this.#unsaved.claimed : this.#unsaved.others, name), args, release);
    if (!this.#isSaving && this.#client !== undefined) void this.#keepSaving();
  }

  /** See `unknownPartOf`. It goes by the last read. */
  unknownPartOf(call: RecordedCall, release: number, code: KnownToCode): ReturnType<typeof unknownPartOf> {
    return unknownPartOf(this.#stored.functions.get(nameInRecord(call)), this.argumentsOf(call), release, code);
  }

  /** Reads the record, unless it has just done so. Rejects as a read does. */
  async refresh(): Promise<void> {
    const [client, { runtime }] = [this.#client, this.#member];
    if (client === undefined || runtime.now() < this.#readAt + FRESH_MS) return;
    const read = async (): Promise<void> => {
      // An older state of the record only lacks names.
      const stored = await this.#get(client).catch(() => this.#get(client, 'stale'));
      this.#adopt(callsOf(stored?.json()));
    };
    await (this.#reading ??= read().finally(() => (this.#reading = undefined)));
  }

  /**
   * Call it before the first deploy of a release, which must not inherit the names of releases that were taken back.
   * Rejects as a write does.
   */
  async forgetBetween(client: FlotillaClient, takenBack: TakenBack): Promise<void> {
    if (takenBack[1] - takenBack[0] > 1) await this.#update(client, (calls) => (calls.takenBack = takenBack));
  }

  /** Resolves when all is saved, or the member stops. */
  async #keepSaving(): Promise<void> {
    const { runtime, signal } = this.#member;
    this.#isSaving = true;
    for (let failures = 0; this.#unsaved.claimed.size + this.#unsaved.others.size > 0 && !signal.aborted;) {
      const saved = this.#unsaved;
      this.#unsaved = { claimed: new Map(), others: new Map() };
      try {
        await this.#update(this.#client as FlotillaClient, ({ functions }) => {
          addAll(functions, saved.claimed);
          addAll(functions, saved.others, false);
        });
        failures = 0;
      } catch {
        addAll(this.#unsaved.claimed, saved.claimed);
        addAll(this.#unsaved.others, saved.others);
        failures++;
      }
      await Promise.allSettled([delay(runtime, backoffMs(PAUSES, failures + 1), signal)]);
    }
    this.#isSaving = false;
  }

  async #update(client: FlotillaClient, change: (calls: Calls) => void): Promise<void> {
    const { signal, recordKeys } = this.#member;
    const key = recordKeys.calls;
    for (;;) {
      const stored = await this.#get(client);
      const calls = callsOf(stored?.json());
      change(calls);
      for (const shape of calls.functions.values()) removeParts(shape, (since) => isIn(calls.takenBack, since));
      let text = textOf(calls);
      if (text.length > RECORD_LENGTH_MAX) {
        const own = this.#ownNames;
        text = textOf({ ...calls, functions: new Map([...calls.functions].filter(([name]) => own.has(name))) });
      }
      if (text === stored?.text() || text.length > RECORD_LENGTH_MAX) return this.#adopt(calls);
      const { succeeded } = await client
        .txn()
        .if(stored === undefined ? missing(key) : compare(key, 'version', '=', stored.version))
        .do(op.put(key, text))
        .commit({ keyspace: DIRECTORY_KEYSPACE, signal });
      if (succeeded) return this.#adopt(calls);
    }
  }

  #get(
    client: FlotillaClient,
    consistency: 'linearizable' | 'stale' = 'linearizable',
  ): ReturnType<FlotillaClient['get']> {
    const { recordKeys, signal } = this.#member;
    return client.get(recordKeys.calls, { keyspace: DIRECTORY_KEYSPACE, signal, timeoutMs: READ_MS, consistency });
  }

  #adopt(calls: Calls): void {
    this.#stored = calls;
    this.#readAt = this.#member.runtime.now();
  }
}

function callsOf({ functions, takenBack }: StoredCalls = { functions: [] }): Calls {
  return { functions: new Map(functions.map(([name, shape]) => [name, shapeOfStored(shape)])), takenBack };
}

function textOf({ functions, takenBack }: Calls): string {
  const stored: StoredCalls = {
    functions: [...functions].map(([name, each]) => [name, storedShapeOf(each)]),
    takenBack,
  };
  return JSON.stringify(stored);
}

function shapeIn(functions: Map<string, Shape>, name: string): Shape {
  const shape = functions.get(name) ?? emptyShape();
  functions.set(name, shape);
  return shape;
}

function addAll(functions: Map<string, Shape>, others: ReadonlyMap<string, Shape>, isClaimed: boolean = true): void {
  for (const [name, other] of others) addShape(shapeIn(functions, name), other, isClaimed);
}

function isIn(takenBack: TakenBack | undefined, release: number): boolean {
  return takenBack !== undefined && takenBack[0] < release && release < takenBack[1];
}

function nameInRecord({ name, isEffect }: RecordedCall): string {
  return isEffect === true ? OF_EFFECT + name : name;
}
