import { timedOut } from '@flotilla/errors/internal';
import type { FlowControl } from './flow-control.js';
import type { KeepAlive } from './options.js';

/** An interval counts this much if a slow link or a busy peer could explain the missing acknowledgement. */
const DOUBTFUL_SHARE = 1 / 4;
/** The first missed interval only starts the comparison with the control channel. */
const MISSED_MIN = 2;

/** A channel whose data is not all acknowledged. */
interface AwaitedChannel {
  readonly acknowledgedBytes: number;
  /** Intervals without progress since the channel was pinged; undefined before that ping. */
  missed: number | undefined;
}

/**
 * Detects that one channel of a connection has stopped, while the others keep the connection alive.
 *
 * The sender can tell whatever the cause and the direction, because its acknowledgements come back on the same channel.
 * A channel whose data stays unacknowledged is pinged. If it does not answer, the control channel is pinged too. A queue
 * in the network or a busy peer delays both pings. So if the later ping is answered, the fault lies in the channel, as
 * in RACK (RFC 8985). A channel at rest costs nothing.
 */
export class StallDetector {
  readonly #address: string;
  readonly #keepAlive: KeepAlive;
  readonly #control: FlowControl;
  readonly #awaited = new WeakMap<FlowControl, AwaitedChannel>();
  #controlAcknowledgedBytes = 0;
  #wasProbeHeard = false;

  constructor(address: string, keepAlive: KeepAlive, control: FlowControl) {
    this.#address = address;
    this.#keepAlive = keepAlive;
    this.#control = control;
  }

  /** The other side was heard outside of all channels. */
  probeHeard(): void {
    this.#wasProbeHeard = true;
  }

  /** Call it once in each keep-alive interval. Returns an error if one of the channels has stalled. */
  check(flows: readonly FlowControl[]): Error | undefined {
    const { intervalMs, missedMax } = this.#keepAlive;
    const isLinkClear = this.#takePeerAnswered() && !flows.some((flow) => flow.isSendingLate(intervalMs));
    for (const flow of flows) {
      const missed = this.#countMissed(flow, isLinkClear && !flow.isReceivingTransfer(intervalMs));
      if (missed >= Math.max(missedMax, MISSED_MIN) + Math.floor(flow.roundTripMs / intervalMs)) {
        const ms = intervalMs * Math.floor(missed + 1);
        const message = `a stream to ${this.#address} has stalled: nothing on it was acknowledged for at least ${ms} ms`;
        return timedOut('keep-alive', ms, { message });
      }
      if (missed > 0) this.#control.ping();
    }
    return undefined;
  }

  #takePeerAnswered(): boolean {
    const hasAnswered = this.#wasProbeHeard || this.#control.acknowledgedBytes > this.#controlAcknowledgedBytes;
    this.#wasProbeHeard = false;
    this.#controlAcknowledgedBytes = this.#control.acknowledgedBytes;
    return hasAnswered;
  }

  #countMissed(flow: FlowControl, isCertain: boolean): number {
    if (flow.isAcknowledged) return 0;
    const { acknowledgedBytes } = flow;
    const awaited = this.#awaited.get(flow);
    if (awaited?.acknowledgedBytes !== acknowledgedBytes) {
      this.#awaited.set(flow, { acknowledgedBytes, missed: undefined });
      return 0;
    }
    if (awaited.missed === undefined) {
      flow.ping();
      awaited.missed = 0;
    } else {
      awaited.missed += isCertain || awaited.missed === 0 ? 1 : DOUBTFUL_SHARE;
    }
    return awaited.missed;
  }
}
