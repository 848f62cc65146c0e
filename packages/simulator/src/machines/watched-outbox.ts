// The effects and messages of a watched machine. Each has a `Sent` as its only argument.
import type { CommandContext, EffectContext, Failure } from '@flotilla/machine';
import { decodeValue, encodeValue } from '@flotilla/machine-format/internal';
import { type Effects, messageOf } from '@flotilla/machine/internal';
import { Prng } from '@flotilla/runtime/virtual';
import type { DrawnCall, Key } from './call-outcome.js';

/** An effect, or a message with its receiver. */
export interface Sent {
  readonly number: number;
  readonly name: string;
  readonly args: readonly unknown[];
  readonly from: Key;
  readonly to?: { readonly key: Key };
  readonly done?: string | undefined;
  readonly failed?: string | undefined;
  /** How many effects and messages have led to it since the clients stopped. */
  readonly depth: number;
}

/** What the runs of a command need to know of the simulation. */
export interface Surroundings {
  /** The name under which the machine sends to its own instances. Other messages are taken, and go nowhere. */
  readonly name: string;
  /** The clients have stopped. New timers are never due, so that the cluster comes to rest. */
  readonly isEnding: boolean;
  /** Called when an endless chain of effects and messages is ended. */
  readonly onCut?: () => void;
}

const DEPTH_MAX = 20;
/** The shares of effects that fail for good, and of attempts that fail before and after their work. */
const [DOOMED, FAILS_BEFORE, FAILS_AFTER] = [0.1, 0.15, 0.25];

/** `this.effect` and `this.send` for one run. They add to `sent`. */
export function recordingOutbox(
  real: CommandContext,
  call: DrawnCall,
  { name: own, isEnding, onCut }: Surroundings,
  sent: Sent[],
): Pick<CommandContext, 'effect' | 'send'> {
  const draw = (): number => Math.floor(real.random() * 2 ** 52);
  const unusedId = (): string => draw().toString(16).padStart(32, '0');
  const add = (given: Omit<Sent, 'number' | 'from' | 'depth'>, start: (item: Sent) => string): string => {
    const args = decodeValue(encodeValue(given.args, 'arguments')) as unknown[];
    const item = { ...given, args, number: draw(), from: call.key, depth: isEnding ? (call.depth ?? 0) + 1 : 0 };
    if (item.depth > DEPTH_MAX) return (onCut?.(), unusedId());
    const id = start(item);
    sent.push(item);
    return id;
  };
  return {
    effect: (name, args = [], options = {}) =>
      add({ name, args, done: options.done, failed: options.failed }, (item) => real.effect(name, [item], options)),
    send(...given: unknown[]) {
      const { receiver, command: name, args } = messageOf(given);
      if (receiver.machine !== own) return unusedId();
      const { key, failed } = receiver;
      return add({ name, args, to: { key }, failed }, (item) =>
        real.send({ ...receiver, machine: 'default' }, name, item),
      );
    },
  };
}

/** The call that a message makes. */
export function deliveryOf({ number, name, args, from, to, depth }: Sent, machine: string): DrawnCall {
  return { number, isCommand: true, key: to?.key, name, args, sender: { machine, key: from }, depth };
}

/** The call of `done` or `failed`. @param ending The result or the error */
export function reportOf({ number, args, from, depth }: Sent, name: string, ending: unknown): DrawnCall {
  return { number, isCommand: true, isTimer: true, key: from, name, args: [ending, ...args], depth };
}

/** One attempt of an effect. By its id, it may fail before its stand-in runs, or afterwards, and so be repeated. */
export async function attempt(standIns: Effects, context: EffectContext, { name, args }: Sent): Promise<unknown> {
  const chance = new Prng(`${context.id}/${context.attempt}`);
  const isDoomed = new Prng(context.id).chance(DOOMED);
  const fail = (): never => {
    throw Object.assign(new Error('the simulator has failed this effect'), { retry: !isDoomed });
  };
  if (chance.chance(FAILS_BEFORE)) fail();
  const result = await (standIns[name] as (...given: unknown[]) => unknown).call(context, ...args);
  return isDoomed || chance.chance(FAILS_AFTER) ? fail() : result;
}

/** An error for a stored failure. It has no stack, so the log has the same bytes on every computer. */
export function errorWith({ name, message }: Failure): Error {
  return Object.assign(new Error(message), { name, stack: '' });
}
