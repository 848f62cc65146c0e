import { timedOut } from '@flotilla/errors/internal';
import type { FlowControl } from './flow-control.js';
import type { MessageChannels } from './message-socket.js';
import type { KeepAlive } from './liveness.js';

/** A channel gets this many times as long if a slow link or a busy peer could explain its silence. */
const DOUBT_FACTOR = 3;
/** The first missed interval only starts the comparison with other pings. */
const MISSED_MIN = 2;

/** A channel whose data is not all acknowledged. */
interface AwaitedChannel {
  readonly acknowledgedBytes: number;
  /** Intervals without progress. The channel is pinged after the first, which does not count as missed. */
  idle: number;
  /** The other side has answered a later ping. */
  isOvertaken: boolean;
}

/**
 * Detects that one channel of a connection has stopped, while the others keep the connection alive.
 *
 * The sender can tell whatever the cause and the direction, because its acknowledgements come back on the same channel.
 * A channel whose data stays unacknowledged is pinged. If it does not answer, the peer is pinged in other ways. A queue
 * in the network or a busy peer delays all pings. So if a later ping is answered, the fault lies in the channel, as
 * in RACK (RFC 8985). A channel at rest costs nothing.
 */
export class StallDetector {
  readonly #address: string;
  readonly #keepAlive: KeepAlive;
  readonly #control: FlowControl;
  readonly #channels: Pick<MessageChannels, 'probe'>;
  readonly #awaited = new WeakMap<FlowControl, AwaitedChannel>();
  #controlAcknowledgedBytes = 0;
  #wasProbeHeard = false;

  constructor(address: string, keepAlive: KeepAlive, control: FlowControl, channels: Pick<MessageChannels, 'probe'>) {
    this.#address = address;
    this.#keepAlive = keepAlive;
    this.#control = control;
    this.#channels = channels;
  }

  /** The other side was heard outside of all channels. */
  probeHeard(): void {
    this.#wasProbeHeard = true;
  }

  /** Call it once in each keep-alive interval. Returns an error if one of the channels has stalled. */
  check(flows: readonly FlowControl[]): Error | undefined {
    const { intervalMs, missedMax } = this.#keepAlive;
    const hasPeerAnswered = this.#takePeerAnswered();
    const isLinkQueued = flows.some((flow) => flow.isSendingLate(intervalMs));
    let isAnyOverdue = false;
    for (const flow of flows) {
      if (flow.isAcknowledged) continue;
      const awaited = this.#countInterval(flow);
      const missed = awaited.idle - 1;
      if (missed === 0) flow.ping();
      isAnyOverdue ||= missed > 0;
      awaited.isOvertaken ||= missed > 1 && hasPeerAnswered;
      const isCertain = awaited.isOvertaken && !isLinkQueued && !flow.isReceivingTransfer(intervalMs);
      const limit = Math.max(missedMax, MISSED_MIN) + Math.floor(flow.roundTripMs / intervalMs);
      if (missed >= (isCertain ? 1 : DOUBT_FACTOR) * limit) return stalled(this.#address, awaited.idle * intervalMs);
    }
    if (isAnyOverdue) {
      this.#control.ping();
      this.#channels.probe();
    }
    return undefined;
  }

  #takePeerAnswered(): boolean {
    const hasAnswered = this.#wasProbeHeard || this.#control.acknowledgedBytes > this.#controlAcknowledgedBytes;
    this.#wasProbeHeard = false;
    this.#controlAcknowledgedBytes = this.#control.acknowledgedBytes;
    return hasAnswered;
  }

  #countInterval(flow: FlowControl): AwaitedChannel {
    const { acknowledgedBytes } = flow;
    let awaited = this.#awaited.get(flow);
    if (awaited?.acknowledgedBytes === acknowledgedBytes) awaited.idle++;
    else this.#awaited.set(flow, (awaited = { acknowledgedBytes, idle: 0, isOvertaken: false }));
    return awaited;
  }
}

function stalled(address: string, ms: number): Error {
  const message = `a stream to ${address} has stalled: nothing on it was acknowledged for ${ms} ms`;
  return timedOut('keep-alive', ms, { message });
}
