import { type HostTimers, realTimers } from './real-timers.js';

type Turn = (callback: () => void) => void;

/** The globals that can start a turn. The optional ones may be missing, throw, or run microtasks instead. */
export interface TurnSources extends Pick<HostTimers, 'setImmediate' | 'setTimeout'> {
  readonly MessageChannel?: (new () => HostChannel) | undefined;
}

interface HostChannel {
  readonly port1: HostPort;
  readonly port2: HostPort;
}

interface HostPort {
  onmessage: (() => void) | null;
  postMessage(message: null): void;
}

/** A source that calls back within this many rounds of microtasks does not start a new turn. */
const TRIAL_ROUNDS = 16;

/** Calls `callback` in a later macrotask, first in, first out, with all microtasks run in between. */
export const hostTurn: Turn = /* @__PURE__ */ turnsOf({
  ...realTimers,
  MessageChannel: (globalThis as unknown as TurnSources).MessageChannel,
});

/** The turns of a host. Their source is chosen at the first call, since workerd allows none while a module loads. */
export function turnsOf(host: TurnSources): Turn {
  let chosen: Turn | undefined;
  const early: (() => void)[] = [];
  const begin = (turn: Turn): void => {
    chosen = turn;
    for (const callback of early.splice(0)) turn(callback);
  };
  return (callback) => {
    if (chosen !== undefined) chosen(callback);
    else if (early.push(callback) === 1) void fastestSource(host).then(begin);
  };
}

/** Takes only microtasks, so the first turn is not late. */
async function fastestSource({ setImmediate, MessageChannel, setTimeout }: TurnSources): Promise<Turn> {
  return (
    (setImmediate && (await ifItWorks(() => (callback) => void setImmediate(callback)))) ??
    (MessageChannel && (await ifItWorks(() => messageChannelTurn(new MessageChannel())))) ??
    ((callback) => void setTimeout(callback, 0))
  );
}

/** In the edge runtime of Next.js both sources throw. The MessageChannel of workerd delivers in a microtask. */
async function ifItWorks(create: () => Turn): Promise<Turn | undefined> {
  try {
    const turn = create();
    let isEarly = false;
    turn(() => (isEarly = true));
    for (let round = 0; round < TRIAL_ROUNDS; round++) await Promise.resolve();
    return isEarly ? undefined : turn;
  } catch {
    return undefined;
  }
}

function messageChannelTurn(channel: HostChannel): Turn {
  let waiting: (() => void)[] = [];
  let next = 0;
  channel.port1.onmessage = () => {
    const callback = waiting[next];
    next += 1;
    if (next === waiting.length) {
      waiting = [];
      next = 0;
    }
    callback?.();
  };
  return (callback) => {
    waiting.push(callback);
    channel.port2.postMessage(null);
  };
}
