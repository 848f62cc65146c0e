import type { Runtime, Timer } from '@flotilla/runtime';
import type { ConnectionFlow } from '@flotilla/transport';
import {
  decodeHostHeartbeat,
  encodeHostHeartbeat,
  frameKind,
  FrameKind,
  type HostHeartbeat,
} from '@flotilla/wire/internal';
import { RecentDurations } from '../async/recent-durations.js';
import type { PeerLinksOptions } from './peer-links-options.js';
import type { PeerLinks } from './peer-links.js';

/** `suspected`: the connection to the node broke, and it may be back in a moment. */
export type HostState = 'alive' | 'suspected' | 'dead';

/** The payload of a heartbeat. */
export interface HeartbeatPayload {
  readonly hostEpoch: number;
  readonly clusterEpoch: number;
  readonly topologyVersion: number;
  readonly routingVersion: number;
}

/** When a silent host is suspected or dead (ms). */
export interface LivenessTiming {
  readonly heartbeatMs: number;
  /**
   * A node whose connection broke, and that does not reconnect, counts as dead at the first heartbeat after this time.
   */
  readonly suspectMs: number;
  /** A connected node that was not heard for this long counts as dead. */
  readonly deadAfterMs: number;
  /** A connected node that did not hear this one for this long counts as dead, since its answers are missing. */
  readonly deafAfterMs: number;
  /** After this time the connection is closed, so that the node is dialled again. */
  readonly breakAfterMs: number;
}

/** The timing that matches the heartbeats and the election timeout of the groups. */
export function livenessTiming(heartbeatMs: number, electionTimeoutMs: number): LivenessTiming {
  return {
    heartbeatMs: Math.max(heartbeatMs, Math.floor(electionTimeoutMs / 4)),
    suspectMs: electionTimeoutMs / 4,
    // The fixed part of an election timeout. A quiescent group must not wait for it a second time.
    deadAfterMs: electionTimeoutMs,
    deafAfterMs: 2 * electionTimeoutMs,
    breakAfterMs: 10 * electionTimeoutMs,
  };
}

/** Options for `HostLiveness`. */
export interface HostLivenessOptions {
  readonly runtime: Runtime;
  readonly links: Pick<PeerLinks, 'send' | 'flowOf' | 'breakLink'>;
  readonly timing: LivenessTiming;
  /** Called for each round of heartbeats. */
  readonly payload: () => HeartbeatPayload;
  /** Whether this node must not send heartbeats, because its disk hangs or is full. */
  readonly isSilent: () => boolean;
  /** `dead` or `alive` follows `suspected`. A restarted node is reported as `dead` right before `alive`. */
  readonly changed: (node: number, state: HostState) => void;
  /** The node's heartbeats are overdue, but its link moves data that they wait behind. Called in each round. */
  readonly delayed: (node: number) => void;
  /** A heartbeat arrived. Its versions show whether the sender is behind. */
  readonly onHeartbeat?: (node: number, heartbeat: HostHeartbeat) => void;
}

interface Host {
  state: HostState;
  hostEpoch: number;
  heardAtMs: number;
  heartbeatAtMs: number;
  /** When it last showed that it hears this node. */
  echoedAtMs: number;
  brokenAtMs: number;
  sent: number;
  received: number;
  echoed: number;
}

/**
 * Tracks the liveness of hosts, with one heartbeat per pair of nodes regardless of the number of groups.
 *
 * A reset connection makes a node suspected. It is then dead if a dial is refused, if it returns with another host
 * epoch, or if it stays silent briefly. A connected node is dead if it stops sending or stops receiving. It is alive
 * again once it is heard.
 *
 * A link that moves bytes is alive. Heartbeats are urgent frames, but they can still be stuck behind data in the
 * network, when a link has just become slower. The parts of that data then stand in for them.
 *
 * Time during which this node itself was paused does not count as silence.
 */
export class HostLiveness {
  /** The pauses of this node that were long enough for the others to take it for dead. */
  readonly freezes: RecentDurations = new RecentDurations();
  readonly #options: HostLivenessOptions;
  readonly #hosts = new Map<number, Host>();
  #timer: Timer | undefined;
  #dueAtMs = 0;

  constructor(options: HostLivenessOptions) {
    this.#options = options;
  }

  /** Starts sending heartbeats. */
  start(): void {
    if (this.#timer === undefined) this.#scheduleHeartbeat();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#hosts.clear();
  }

  isAlive(node: number): boolean {
    return this.#hosts.get(node)?.state === 'alive';
  }

  /** 0 without a connection. */
  roundTripMs(node: number): number {
    return this.#options.links.flowOf(node)?.roundTripMs ?? 0;
  }

  /** The link to a node has just become usable. */
  connected(node: number, hostEpoch: number): void {
    const { runtime, changed } = this.#options;
    const before = this.#hosts.get(node);
    if (before?.state === 'alive' && before.hostEpoch === hostEpoch) return;
    if (before !== undefined && before.hostEpoch !== hostEpoch) this.#markDead(node, before);
    const nowMs = runtime.now();
    this.#hosts.set(node, {
      state: 'alive',
      hostEpoch,
      heardAtMs: nowMs,
      heartbeatAtMs: nowMs,
      echoedAtMs: nowMs,
      brokenAtMs: 0,
      sent: 0,
      received: 0,
      echoed: 0,
    });
    changed(node, 'alive');
  }

  /** The link broke. */
  broken(node: number): void {
    const host = this.#hosts.get(node);
    if (host?.state !== 'alive') {
      this.#hosts.delete(node);
      return;
    }
    host.state = 'suspected';
    host.brokenAtMs = this.#options.runtime.now();
    this.#options.changed(node, 'suspected');
  }

  /** A dial found no process. After a broken connection, this proves the node dead without a timeout. */
  unreachable(node: number): void {
    if (this.#hosts.get(node)?.state === 'suspected') this.forget(node);
  }

  /** Stops tracking a node. */
  forget(node: number): void {
    const host = this.#hosts.get(node);
    if (host === undefined) return;
    this.#hosts.delete(node);
    this.#markDead(node, host);
  }

  #markDead(node: number, host: Host): void {
    if (host.state === 'dead') return;
    host.state = 'dead';
    this.#options.changed(node, 'dead');
  }

  /** Frames of any kind arrived, so their sender is alive. */
  heard(node: number): void {
    const nowMs = this.#options.runtime.now();
    const host = this.#hosts.get(node);
    if (host !== undefined) host.heardAtMs = nowMs;
    // Browsers throttle the timers of background pages, but not their messages. So a message triggers an overdue
    // heartbeat.
    if (nowMs >= this.#dueAtMs + this.#options.timing.heartbeatMs / 2) this.#heartbeatNow();
  }

  #heartbeatNow(): void {
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.#heartbeat();
  }

  /** A heartbeat frame arrived. @throws MalformedFrame, IncompatibleVersion */
  frame(node: number, frame: Uint8Array): void {
    const heartbeat = decodeHostHeartbeat(frame);
    const host = this.#hosts.get(node);
    // A message from the node's previous process may arrive after the new hello.
    if (host === undefined || host.state === 'suspected' || heartbeat.hostEpoch !== host.hostEpoch) return;
    const nowMs = this.#options.runtime.now();
    host.heardAtMs = host.heartbeatAtMs = nowMs;
    host.received = heartbeat.sequence;
    // An echo of an unsent number belongs to the previous connection.
    if (heartbeat.echo > host.echoed && heartbeat.echo <= host.sent) {
      host.echoed = heartbeat.echo;
      host.echoedAtMs = nowMs;
    }
    if (host.state === 'dead' && nowMs - host.echoedAtMs < this.#options.timing.deafAfterMs) {
      host.state = 'alive';
      this.#options.changed(node, 'alive');
    }
    this.#options.onHeartbeat?.(node, heartbeat);
    // This aligns the nodes' heartbeats, so an idle one wakes once per round, not once per peer.
    if (nowMs > this.#dueAtMs - this.#options.timing.heartbeatMs / 2) this.#heartbeatNow();
  }

  #scheduleHeartbeat(): void {
    const { runtime, timing } = this.#options;
    this.#dueAtMs = runtime.now() + timing.heartbeatMs;
    this.#timer = runtime.setTimer(timing.heartbeatMs, () => this.#heartbeat());
  }

  #heartbeat(): void {
    const { runtime, timing } = this.#options;
    const nowMs = runtime.now();
    const pausedMs = nowMs - this.#dueAtMs;
    this.#scheduleHeartbeat();
    if (pausedMs > timing.heartbeatMs) this.#discountPause(pausedMs, nowMs);
    if (pausedMs >= timing.deadAfterMs) this.freezes.add(pausedMs, nowMs);
    const payload = this.#options.payload();
    for (const [node, host] of this.#hosts) {
      if (host.state === 'suspected') {
        if (nowMs - host.brokenAtMs >= timing.suspectMs) this.unreachable(node);
        continue;
      }
      this.#checkHost(node, host, nowMs, payload);
    }
  }

  #checkHost(node: number, host: Host, nowMs: number, payload: HeartbeatPayload): void {
    const { links, timing, isSilent } = this.#options;
    if (isSilent()) {
      host.echoedAtMs = nowMs;
    } else {
      host.sent += 1;
      links.send(node, encodeHostHeartbeat({ ...payload, sequence: host.sent, echo: host.received }), 'urgent');
    }
    const flow = links.flowOf(node);
    if (flow !== undefined) this.#countProgress(node, host, flow, nowMs);
    const silentMs = nowMs - host.heardAtMs;
    const deafMs = nowMs - host.echoedAtMs - (flow?.roundTripMs ?? 0);
    if (silentMs >= timing.deadAfterMs || deafMs >= timing.deafAfterMs) this.#markDead(node, host);
    const downMs = Math.max(silentMs, deafMs);
    if (downMs < timing.breakAfterMs) return;
    const what = silentMs < deafMs ? 'did not hear this node' : 'was silent';
    links.breakLink(node, new Error(`node ${node} ${what} for ${Math.round(downMs)} ms`));
  }

  #countProgress(node: number, host: Host, flow: ConnectionFlow, nowMs: number): void {
    const { timing, delayed } = this.#options;
    if (flow.isSendingLate(timing.deadAfterMs)) host.echoedAtMs = nowMs;
    const movedAtMs = nowMs - flow.transferSilentMs;
    host.heardAtMs = Math.max(host.heardAtMs, movedAtMs);
    // A node that froze has sent nothing after its next heartbeat was due.
    if (movedAtMs < host.heartbeatAtMs + 1.5 * timing.heartbeatMs) return;
    host.echoedAtMs = Math.max(host.echoedAtMs, movedAtMs);
    if (host.state === 'alive' && flow.transferSilentMs < timing.deadAfterMs) delayed(node);
  }

  /** Discounts a pause of this node, since messages from that time are still unread. */
  #discountPause(pausedMs: number, nowMs: number): void {
    for (const host of this.#hosts.values()) {
      host.heardAtMs = Math.min(nowMs, host.heardAtMs + pausedMs);
      host.echoedAtMs = Math.min(nowMs, host.echoedAtMs + pausedMs);
    }
  }
}

/** The callbacks through which the links inform a `HostLiveness`, once it exists. */
export function livenessCallbacks(
  liveness: () => HostLiveness | undefined,
): Required<Pick<PeerLinksOptions, 'control' | 'connected' | 'broken' | 'unreachable' | 'heard'>> {
  return {
    control: (node, frame) => {
      if (frameKind(frame) === FrameKind.HostHeartbeat) liveness()?.frame(node, frame);
    },
    connected: (node, hostEpoch) => liveness()?.connected(node, hostEpoch),
    broken: (node, why) => (why === 'dropped' ? liveness()?.forget(node) : liveness()?.broken(node)),
    unreachable: (node) => liveness()?.unreachable(node),
    heard: (node) => liveness()?.heard(node),
  };
}
