import type { Readiness, ReadinessCheck } from '@flotilla/cluster';
import { onAbort, type Runtime } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Logger } from '../log/logger.js';
import type { ServerConfig } from '../server/server-config.js';
import { withOwnContext } from './own-context.js';
import { retryStartup } from './retry-startup.js';
import { RunningCalls } from './running-calls.js';

/** What the process around a server gives to its life cycle. */
export interface LifecycleOptions {
  readonly logger: Logger;
  /** Ends a start that waits. With it, a start waits for disks and networks without a limit, as it must at boot. */
  readonly signal?: AbortSignal;
  /** No program runs beside this server, so there is no context of a caller to keep out. */
  readonly ownsProcess?: boolean;
}

/** The steps of a stop, in their order. */
export interface StopSteps {
  /** False if the server has failed, or has never reached its cluster. Its calls then get no grace. */
  canServe(): boolean;
  /** Takes no new work besides calls, and finishes what runs. It must end soon after `graceEnded` aborts. */
  drain?(graceEnded: AbortSignal): Promise<unknown>;
  handOver(): Promise<{ readonly handedOver: readonly number[]; readonly kept: readonly number[] }>;
  /** Answers the requests that other processes have sent. It must end when `graceEnded` aborts. */
  answerOthers(graceEnded: AbortSignal): Promise<unknown>;
  /** Runs also if an earlier step has failed. */
  close(): Promise<void>;
}

/** How every server starts and stops: that of the command, of `serve`, and of each form of `replicate`. */
export class ServerLifecycle {
  readonly runtime: Runtime;
  readonly calls: RunningCalls = new RunningCalls();
  readonly logger: Logger;
  readonly #config: ServerConfig;
  readonly #signal: AbortSignal | undefined;
  /** Why the last attempt to start failed. */
  #waitingFor: string | undefined;
  #stopping: Promise<void> | undefined;

  constructor(config: ServerConfig, { logger, signal, ownsProcess = false }: LifecycleOptions) {
    this.runtime = ownsProcess ? systemRuntime : withOwnContext(systemRuntime);
    this.#config = config;
    this.logger = logger;
    this.#signal = signal;
  }

  /** Repeats a step of the start while it fails for a reason that may pass. */
  retry<T>(step: () => Promise<T>): Promise<T> {
    const { startWaitMs } = this.#config;
    return retryStartup(step, {
      runtime: this.runtime,
      logger: this.logger,
      signal: this.#signal,
      waitMs: { predecessor: startWaitMs, computer: this.#signal === undefined ? startWaitMs : Infinity },
      waitingFor: (reason) => (this.#waitingFor = reason),
    });
  }

  /** @param checksOfNode Gives undefined until the node is open */
  readiness(checksOfNode: () => readonly ReadinessCheck[] | undefined): Readiness {
    const starting = this.#waitingFor === undefined ? 'starting' : `waiting: ${this.#waitingFor}`;
    const checks = this.#stopping === undefined ? (checksOfNode() ?? notServing(starting)) : notServing('stopping');
    return { ready: checks.every(({ ok }) => ok), checks };
  }

  /** Refuses new calls at once, and lets running work finish within the grace. Only the first call has an effect. */
  stop(steps: StopSteps): Promise<void> {
    return (this.#stopping ??= this.#stop(steps));
  }

  async #stop(steps: StopSteps): Promise<void> {
    const { logger, calls } = this;
    const stopGraceMs = steps.canServe() ? this.#config.stopGraceMs : 0;
    const grace = new AbortController();
    const timer = this.runtime.setTimer(stopGraceMs, () => grace.abort());
    const graceEnded = new Promise<void>((resolve) => onAbort(grace.signal, resolve));
    logger.info('server.stopping');
    try {
      await Promise.all([Promise.race([calls.drain(), graceEnded]), steps.drain?.(grace.signal)]);
      if (calls.count > 0) logger.warn('server.calls_cut_off', { calls: calls.count, stopGraceMs });
      const { handedOver, kept } = await steps.handOver();
      logger.info('server.handed_over', { groups: handedOver, stillLed: kept });
      await steps.answerOthers(grace.signal);
    } finally {
      timer.cancel();
      await steps.close();
    }
    logger.info('server.stopped');
  }
}

function notServing(detail: string): readonly ReadinessCheck[] {
  return [{ name: 'lifecycle', ok: false, detail }];
}
