import { type FlotillaError, isFlotillaError, toFlotillaError, unreachable } from '@flotilla/errors/internal';
import { delay, withDeadline } from '@flotilla/runtime';
import { callAborted, lacksToken, reasonOf, refusesClient } from '../client-errors.js';
import { type Backoff, backoffMs } from '../connection/backoff.js';
import type { NodeLinks } from '../connection/node-links.js';
import { exceedsCount } from '../request/retry-rules.js';
import { anySucceeds, type ClientContext } from './cluster-view.js';

const ROUND_BACKOFF: Backoff = { firstMs: 50, maxMs: 1_000 };
/** After the first answer, how long to wait for other endpoints that may belong to another cluster, in ms. */
const OTHERS_MS = 250;

/** Errors that a retry cannot fix. Internal is what the host threw, which must not be blamed on the servers. */
function isPermanent(error: FlotillaError): boolean {
  return refusesClient(error) || ['InvalidConfig', 'InvalidArgument', 'Internal'].includes(error.code);
}

export interface ReachOptions extends ClientContext {
  readonly links: NodeLinks;
  readonly endpoints: readonly string[];
}

/**
 * Asks all endpoints in parallel, repeatedly, until one returns the cluster's map. Rejects with Unreachable and each
 * endpoint's error after the timeout. Rejects at once if all endpoints refuse permanently, if they belong to different
 * clusters (WrongCluster), if the subject of the token has too many connections (Overloaded), or on abort.
 */
export async function reachCluster(options: ReachOptions, signal: AbortSignal | undefined): Promise<void> {
  const rounds = new Rounds(options);
  const deadline = { ms: options.settings.connectTimeoutMs, signal, expired: () => rounds.failure() };
  try {
    await withDeadline(options.runtime, deadline, (inner) => rounds.run(inner));
  } catch (error) {
    if (signal?.aborted === true && !isFlotillaError(error)) throw callAborted('connecting', error, 'definite');
    throw error;
  }
}

class Rounds {
  readonly #options: ReachOptions;
  readonly #errors = new Map<string, FlotillaError>();

  constructor(options: ReachOptions) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { endpoints, runtime } = this.#options;
    for (let round = 1; ; round++) {
      const asked = endpoints.map((endpoint) => this.#ask(endpoint, signal));
      if (await anySucceeds(asked)) return this.#rejectMixedClusters(asked);
      if (signal.aborted) throw toFlotillaError(signal.reason);
      const errors = [...this.#errors.values()];
      const limit = errors.find((error) => exceedsCount(error, 'connections'));
      if (limit !== undefined) throw limit;
      if (errors.every(isPermanent)) throw errors[0] ?? this.failure();
      await delay(runtime, backoffMs(runtime, ROUND_BACKOFF, round), signal);
    }
  }

  async #rejectMixedClusters(asked: readonly Promise<void>[]): Promise<void> {
    const { runtime } = this.#options;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = runtime.setTimer(OTHERS_MS, resolve);
    await Promise.race([promise, Promise.allSettled(asked)]);
    timer.cancel();
    const mixed = [...this.#errors.values()].find((error) => error.code === 'WrongCluster');
    if (mixed !== undefined) throw mixed;
  }

  async #ask(endpoint: string, signal: AbortSignal): Promise<void> {
    const { view, links } = this.#options;
    try {
      const map = await view.fetchFirst(links.at(endpoint), signal);
      if (!signal.aborted) view.learn(map);
      this.#errors.delete(endpoint);
    } catch (error) {
      const failure = toFlotillaError(error);
      // Browsers delay further dials after failed ones, so a timeout must not hide the reason of an earlier failure.
      const hidesReason = failure.code === 'Timeout' && this.#errors.get(endpoint)?.code === 'Unreachable';
      if (!hidesReason) this.#errors.set(endpoint, failure);
      throw error;
    }
  }

  failure(): FlotillaError {
    const { endpoints, settings } = this.#options;
    const ofToken = [...this.#errors.values()].find(lacksToken);
    if (ofToken !== undefined) return unreachable(endpoints.join(' '), reasonOf(ofToken), { cause: ofToken });
    const reasons = endpoints.map((endpoint) => {
      const error = this.#errors.get(endpoint);
      const reason = error === undefined ? 'no answer' : reasonOf(error);
      return reason.includes(endpoint) ? reason : `${endpoint}: ${reason}`;
    });
    const isWaiting = [...this.#errors.values()].some((error) => error.code === 'NotReady');
    const advice = isWaiting
      ? 'a cluster is founded once a majority of its seeds runs'
      : 'check that servers run there';
    const message = `no cluster found within ${settings.connectTimeoutMs} ms: ${reasons.join('; ')}; ${advice}`;
    return unreachable(endpoints.join(' '), message, { cause: [...this.#errors.values()].at(-1) });
  }
}
