import { concat } from '@flotilla/bytes';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { incompatibleVersion, invalidArgument, shown } from '@flotilla/errors/internal';
import { instanceOfHead } from '@flotilla/protocol/internal';
import {
  asUser,
  checkState,
  copyOf,
  decodeValue,
  encodeValue,
  plainPartsOf,
  type ReadKey,
  returned,
  type ShapedState,
  sizeOf,
  threw,
  Thrown,
} from '@flotilla/machine-format/internal';
import { Prng } from '@flotilla/runtime/internal';
import { current, isDraft } from 'mutative';
import type { CommandContext } from '../contexts.js';
import { versionsOf } from '../define-machine.js';
import type { AnyMachine } from '../machine-types.js';
import { changesOf } from './changes.js';
import { CopyOnWrite, type Draft, draftOfOwn } from './draft.js';
import { callSuffix, decodeLegacyCall, type LegacyCall, type LegacyHead, partCount, partSuffix } from './formats.js';

/** A state in memory, with the version of the machine that it is for. Version 0 is an instance that does not exist. */
export interface Loaded {
  readonly version: number;
  readonly state: object;
  /** Set if it was decoded for one call, which may change it. */
  readonly isOwn?: true;
}

/** Keeps the state after a command. It may refuse it by throwing a FlotillaError. */
type Keep = (next: Loaded, isChangedInPlace: boolean) => void;

type UserFunction = (this: unknown, ...args: unknown[]) => unknown;

/** Runs the user's code, in the version that each call and state asks for. It holds no state. */
export class MachineRunner {
  readonly #versions: readonly AnyMachine[];

  constructor(machine: AnyMachine) {
    this.#versions = versionsOf(machine);
  }

  /**
   * Runs a command, and returns its outcome. A shared `loaded` stays as it is, but for dates and bytes after a success.
   *
   * @throws {FlotillaError} InvalidArgument or LimitExceeded for what cannot be stored; IncompatibleVersion if this
   * member lacks the code
   */
  command(head: Uint8Array, loaded: Loaded, call: LegacyCall, keep: Keep): Uint8Array {
    const version = Math.max(loaded.version, call.version);
    const command = functionOf(this.#machine(version).commands, call.name);
    if (command === undefined) {
      // The leader has checked the name in the version of the call.
      if (version === call.version) throw missingCode(`the command ${shown(call.name)}`);
      throw invalidArgument(
        'name',
        `version ${version} of the machine has no command ${shown(call.name)} on the serving member`,
      );
    }
    return this.#run(loaded, version, (draft) => {
      const outcome = outcomeOf(command, new Context(head, call), draft, call);
      keep({ version, state: asUser(draft.finish) }, draft.isChangedInPlace);
      return outcome;
    });
  }

  #run(loaded: Loaded, version: number, use: (draft: Draft) => Uint8Array): Uint8Array {
    let draft: Draft | undefined;
    try {
      const state = this.#stateIn(version, loaded);
      return use((draft = loaded.isOwn === true ? draftOfOwn(state) : new CopyOnWrite(state)));
    } catch (error) {
      try {
        if (isFlotillaError(error)) throw error;
        // User code also runs while a value is encoded, in a getter. That must not stop every replica.
        return threw(error instanceof Thrown ? error.cause : error, plainPartsOf);
      } finally {
        draft?.undo();
      }
    }
  }

  #stateIn(version: number, loaded: Loaded): object {
    if (loaded.version === version) return loaded.state;
    if (loaded.version === 0) return ownState(asUser(this.#machine(version).initial), 'initial()');
    let state = ownState(loaded.state, 'state');
    for (const { migrate } of this.#versions.filter(
      (each) => each.version > loaded.version && each.version <= version,
    )) {
      const old = state as never;
      if (migrate !== undefined)
        state = ownState(
          asUser(() => migrate(old)),
          'migrate()',
        );
    }
    return state;
  }

  /** Reads the saved state of an instance. `replay` brings it up to date. */
  saved({ version, bytes, inline }: LegacyHead, read: ReadKey): Loaded {
    if (version === 0) return { version, state: {} };
    const parts = Array.from({ length: partCount(bytes) }, (_, part) => requiredKey(read, partSuffix(part)));
    return { version, state: decodeValue(parts.length === 0 ? inline : concat(parts)) as object };
  }

  /** Runs the calls of an instance that followed its saved state, starting with number `from`. */
  replay(head: Uint8Array, loaded: Loaded, { calls }: LegacyHead, read: ReadKey, from: number = 0): Loaded {
    let last = loaded;
    for (let at = from; at < calls; at++) {
      const call = decodeLegacyCall(requiredKey(read, callSuffix(at)));
      try {
        this.command(head, last, call, (next) => {
          changesOf(last.state, next.state);
          last = next;
        });
      } catch (error) {
        // A recovery keeps calls without running them, also those that were refused.
        if (!isFlotillaError(error) || error.code === 'IncompatibleVersion') throw error;
      }
    }
    return last;
  }

  #machine(version: number): AnyMachine {
    const machine = this.#versions.find((each) => each.version === version);
    if (machine === undefined) throw missingCode(`version ${version} of the machine`);
    return machine;
  }
}

/** @throws {FlotillaError} InvalidArgument if the key is missing */
function requiredKey(read: ReadKey, suffix: string): Uint8Array {
  const value = read(suffix);
  if (value !== undefined) return value;
  throw invalidArgument('key', `the instance is damaged: its key ending in ${suffix} was deleted; remove the instance`);
}

function functionOf(functions: object, name: string): UserFunction | undefined {
  return Object.hasOwn(functions, name) ? (functions as Record<string, UserFunction>)[name] : undefined;
}

function outcomeOf(run: UserFunction, context: CommandContext, draft: Draft, call: LegacyCall): Uint8Array {
  const args = decodeValue(call.args) as unknown[];
  const result = asUser(() => run.call(context, draft.state, ...args));
  // It is refused below. Its rejection would end the process.
  if (result instanceof Promise) result.catch(() => undefined);
  return returned(isDraft(result) ? current(result as object) : result);
}

/** Computes only what the command asks for. */
class Context implements CommandContext {
  readonly now: number;
  readonly #head: Uint8Array;
  readonly #seed: number;
  #numbers: Prng | undefined;

  constructor(head: Uint8Array, { timeMs, seed }: LegacyCall) {
    this.now = timeMs;
    this.#head = head;
    this.#seed = seed;
  }

  /** A logged command must see what it saw when it first ran, and not `NO_KEY`. */
  get key(): string {
    return instanceOfHead(this.#head)?.key as string;
  }

  readonly random = (): number => (this.#numbers ??= new Prng(this.#seed)).float();
  readonly caller = undefined;
  readonly sender = undefined;
  readonly effect = refuseBelowLevel5;
  readonly send = refuseBelowLevel5;
  readonly schedule = refuseBelowLevel4;
  readonly cancel = refuseBelowLevel4;
  readonly remove = refuseBelowLevel4;
}

function refuseBelowLevel5(): never {
  throw new TypeError('effect and send need cluster level 5: upgrade all members first');
}

function refuseBelowLevel4(): never {
  throw new TypeError('schedule, cancel and remove need cluster level 4: upgrade all members first');
}

/** A state of level 3, for the code of level 4, which changes states in place. */
export function shapedCopyOf({ version, state }: Loaded): ShapedState {
  const value = copyOf(state);
  return { version, value, size: sizeOf(value) };
}

/** A copy, as it would be after a restart: it shares nothing with the user's variables. */
function ownState(state: unknown, name: string): object {
  checkState(state, name);
  return decodeValue(encodeValue(state)) as object;
}

function missingCode(what: string): FlotillaError<'IncompatibleVersion'> {
  const message = `the cluster has used ${what}, which the code of this member lacks; start it with code that has it`;
  return incompatibleVersion('the code of this member', what, message);
}
