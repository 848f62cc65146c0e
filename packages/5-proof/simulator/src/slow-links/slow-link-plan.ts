import { Prng } from '@flotilla/runtime/virtual';

/** A link that has the same delay and bandwidth in both directions. */
export interface SlowLink {
  readonly mbit: number;
  readonly roundTripMs: number;
}

/** A run without faults, on links that stay slow or far. */
export interface SlowLinkPlan {
  readonly seed: number;
  readonly nodes: number;
  readonly groups: number;
  readonly betweenServers: SlowLink;
  /** Between the far client and each server. The other clients have fast links. */
  readonly toClient: SlowLink;
  /** The links are fast at first, and carry large values. They slow down just before the load. */
  readonly slowsDown: boolean;
  readonly valueBytes: number;
  /** How many values a client writes at once. */
  readonly values: number;
}

export const FAST_LINK: SlowLink = { mbit: 1_000, roundTripMs: 1 };

const MBITS = [1, 2, 5, 20, 100, 1_000];
const SERVER_ROUND_TRIPS_MS = [1, 20, 80, 150, 300];
const CLIENT_ROUND_TRIPS_MS = [1, 100, 100, 600, 2_000];
const VALUE_BYTES = [2_000, 50_000, 300_000, 1_048_576, 1_048_576];
/** A burst fills the link between servers for about this long, in ms. The limits keep a run quick. */
const BURST_MS = 15_000;
const BURST_BYTES_MAX = 6 * 1_048_576;
const VALUES_MAX = 300;

export function drawSlowLinkPlan(seed: number): SlowLinkPlan {
  const prng = new Prng(`${seed}/slow links`);
  const betweenServers = { mbit: prng.pick(MBITS), roundTripMs: prng.pick(SERVER_ROUND_TRIPS_MS) };
  const toClient = { mbit: prng.pick(MBITS), roundTripMs: prng.pick(CLIENT_ROUND_TRIPS_MS) };
  const valueBytes = prng.pick(VALUE_BYTES);
  const burstBytes = Math.min(BURST_MS * bytesPerMs(betweenServers), BURST_BYTES_MAX);
  return {
    seed,
    nodes: prng.pick([3, 3, 5]),
    groups: prng.pick([1, 3, 8]),
    betweenServers,
    toClient,
    slowsDown: prng.chance(0.3),
    valueBytes,
    values: Math.min(Math.ceil(burstBytes / valueBytes), VALUES_MAX),
  };
}

export function bytesPerMs({ mbit }: SlowLink): number {
  return mbit * 125;
}

export function slowLinkPlanText(plan: SlowLinkPlan): string {
  const text = ({ mbit, roundTripMs }: SlowLink): string => `${mbit} Mbit/s, ${roundTripMs} ms`;
  return [
    `seed ${plan.seed}`,
    `${plan.nodes} servers, ${plan.groups} groups: ${text(plan.betweenServers)}`,
    `client: ${text(plan.toClient)}${plan.slowsDown ? '; fast at first' : ''}`,
    `${plan.values} values of ${plan.valueBytes} bytes`,
  ].join(' | ');
}
