// The effects and messages of a watched machine. Each has a `Sent` as its only argument.
import type { AnyMachine, CommandContext, EffectContext, Failure } from '@flotilla/machine';
import { decodeValue, encodeValue } from '@flotilla/machine-format/internal';
import { type Effects, messageOf } from '@flotilla/machine/internal';
import { Prng } from '@flotilla/runtime/virtual';
import { NO_KEY, withInstanceKey } from '@flotilla/protocol/internal';
import type { DrawnCall, InstanceName, Outcome } from './call-outcome.js';

/** An effect, or a message with its receiver. */
export interface Sent {
  readonly number: number;
  readonly name: string;
  readonly args: readonly unknown[];
  readonly from: InstanceName;
  /** The version of the sender's machine. */
  readonly version: number;
  readonly to?: InstanceName;
  readonly done?: string | undefined;
  readonly failed?: string | undefined;
  /** How many effects and messages have led to it since the clients stopped. */
  readonly depth: number;
}

/** The effects and messages of one run. */
export interface Outbox {
  /** By their ids, in order. */
  readonly sent: Map<string, Sent>;
  /** The ids of the effects that it has cancelled. */
  readonly cancelled: string[];
  /** The messages that no machine of the test takes, each as `machine.command`. */
  readonly undelivered: string[];
}

export function emptyOutbox(): Outbox {
  return { sent: new Map(), cancelled: [], undelivered: [] };
}

/** What the runs of a command need to know of the simulation. */
export interface Surroundings {
  /** The name and the version of the machine that runs. */
  readonly name: string;
  readonly version: number;
  /** Whether a message has a receiver in the test. Others go nowhere. */
  readonly hasReceiver: (machine: string, command: string) => boolean;
  /** The clients have stopped. New timers are never due, so that the cluster comes to rest. */
  readonly isEnding: boolean;
  /** Called when an endless chain of effects and messages is ended. */
  readonly onCut?: () => void;
}

/** A user's machine, and what runs in place of its effects. */
interface StandInTest {
  readonly original: AnyMachine;
  readonly standIns: Effects;
}

const DEPTH_MAX = 20;
/** The shares of effects that fail for good, and of attempts that fail before and after their work. */
const [DOOMED, FAILS_BEFORE, FAILS_AFTER] = [0.1, 0.15, 0.25];

/** `this.effect` and `this.send` for one run. They add to its outbox. */
export function recordingOutbox(
  real: CommandContext,
  call: DrawnCall,
  { name: own, version, hasReceiver, isEnding, onCut }: Surroundings,
  { sent, undelivered }: Outbox,
): Pick<CommandContext, 'effect' | 'send'> {
  const draw = (): number => Math.floor(real.random() * 2 ** 52);
  const unusedId = (): string => draw().toString(16).padStart(32, '0');
  const add = (given: Omit<Sent, 'number' | 'from' | 'version' | 'depth'>, start: (item: Sent) => string): string => {
    const args = decodeValue(encodeValue(given.args, 'arguments')) as unknown[];
    const from = { machine: own, key: call.key };
    const item = { ...given, args, number: draw(), from, version, depth: isEnding ? (call.depth ?? 0) + 1 : 0 };
    if (item.depth > DEPTH_MAX) return (onCut?.(), unusedId());
    const id = start(item);
    sent.set(id, item);
    return id;
  };
  return {
    effect: (name, args = [], options = {}) =>
      add({ name, args, done: options.done, failed: options.failed }, (item) => real.effect(name, [item], options)),
    send(...given: unknown[]) {
      const { receiver, command: name, args } = messageOf(given);
      const { machine, key = NO_KEY, failed } = receiver;
      if (hasReceiver(machine, name))
        return add({ name, args, to: { machine, key }, failed }, (item) =>
          real.send(withInstanceKey(receiver), name, item),
        );
      undelivered.push(`${machine}.${name}`);
      return unusedId();
    },
  };
}

/** The call that a message makes. */
export function deliveryOf({ number, name, args, from, version, to, depth }: Sent): DrawnCall {
  return { number, isCommand: true, key: to?.key ?? NO_KEY, name, args, sender: from, senderVersion: version, depth };
}

/** The call of `done` or `failed`. @param ending The result or the error */
export function reportOf({ number, args, from, depth }: Sent, name: string, ending: unknown): DrawnCall {
  return { number, isCommand: true, isTimer: true, key: from.key, name, args: [ending, ...args], depth };
}

/** Makes a call of an effect to its instance. Resolves to what the user's function returned or threw. */
export type CallInstance = (call: DrawnCall) => Promise<Outcome>;

/** `this.instance` for a stand-in. */
function instanceFor({ original }: StandInTest, sent: Sent, numbers: Prng, send: CallInstance): object {
  const { from, depth, version: senderVersion } = sent;
  const methodOf =
    (name: string, isCommand: boolean) =>
    (...given: unknown[]): Promise<unknown> => {
      const args = decodeValue(encodeValue(given, 'arguments')) as unknown[];
      const number = Math.floor(numbers.float() * 2 ** 52);
      const call = { number, isCommand, key: from.key, name, args, senderVersion, depth };
      const result = send(call).then(({ bytes, isThrown }) => {
        const value = decodeValue(bytes);
        if (!isThrown) return value;
        throw typeof value === 'string' ? new Error(value) : value;
      });
      // The stand-in need not wait for it.
      result.catch(() => undefined);
      return result;
    };
  return Object.fromEntries([
    ...Object.keys(original.commands).map((name) => [name, methodOf(name, true)]),
    ...Object.keys(original.queries).map((name) => [name, methodOf(name, false)]),
  ]) as object;
}

/** One attempt of an effect. By its id, it may fail before its stand-in runs, or afterwards, and so be repeated. */
export async function attempt(
  test: StandInTest,
  context: EffectContext,
  sent: Sent,
  callInstance: CallInstance,
): Promise<unknown> {
  const { name, args, version } = sent;
  const { id, key, signal } = context;
  const chance = new Prng(`${context.id}/${context.attempt}`);
  const isDoomed = new Prng(context.id).chance(DOOMED);
  const fail = (outcome?: 'unknown'): never => {
    throw Object.assign(new Error('the simulator has failed this effect'), { retry: !isDoomed, outcome });
  };
  if (chance.chance(FAILS_BEFORE)) fail();
  const standIn = test.standIns[name] as (this: object, ...given: unknown[]) => unknown;
  const instance = instanceFor(test, sent, chance.fork('calls'), callInstance);
  const own = { id, key, attempt: context.attempt, signal, argumentsVersion: version, instance };
  const result = await standIn.call(own, ...args);
  return isDoomed || chance.chance(FAILS_AFTER) ? fail('unknown') : result;
}

/** The fields by which an effect's error steers what follows. */
export function steeringOf(error: unknown): { readonly retry?: unknown; readonly outcome?: unknown } {
  return error ?? {};
}

/** An error for a stored failure. It has no stack, so the log has the same bytes on every computer. */
export function errorWith({ name, message, code, cause }: Failure): Error {
  return Object.assign(new Error(message), { name, code, cause, stack: '' });
}
