import { type FlotillaError, internalError, isRemoval } from '@flotilla/errors/internal';
import { waitUntil } from '../../host/async/waits.js';
import { abortedByCaller, nodeStops } from '../../host/errors.js';

/** The lifecycle state of a node. */
export type LifecycleState =
  /** Reading the catalog, opening storage and listeners. */
  | { readonly phase: 'starting' }
  /** The catalog names a cluster: groups are being opened from disk. */
  | { readonly phase: 'restarting' }
  /** This node or another seed is founding the cluster. `waitingFor` names any missing condition. */
  | { readonly phase: 'bootstrapping'; readonly waitingFor?: string | undefined }
  /** Asking the seeds; `attempt` counts from 0. `waitingFor` says why the last attempt failed. */
  | { readonly phase: 'joining'; readonly attempt: number; readonly waitingFor?: string | undefined }
  /** Serving. `nodes` is the cluster's size at the last update. */
  | { readonly phase: 'ready'; readonly nodes: number }
  /** The node could not join, its disk failed, or it was removed, which sets `wasRemoved`. It serves nothing. */
  | { readonly phase: 'failed'; readonly reason: string; readonly wasRemoved?: true }
  /** `stop` was called. */
  | { readonly phase: 'stopping' };

/** The name of a state. It is stable, because it is a label of a metric. */
export type LifecyclePhase = LifecycleState['phase'];

/** All phases, in their usual order. */
export const LIFECYCLE_PHASES: readonly LifecyclePhase[] = [
  'starting',
  'restarting',
  'bootstrapping',
  'joining',
  'ready',
  'failed',
  'stopping',
];

/** The detail of a phase as text: what the node waits for, its attempt, the number of nodes, or why it failed. */
export function lifecycleDetail(state: LifecycleState): string {
  switch (state.phase) {
    case 'bootstrapping':
      return state.waitingFor ?? '';
    case 'joining':
      return `attempt ${state.attempt}${state.waitingFor === undefined ? '' : `: ${state.waitingFor}`}`;
    case 'ready':
      return `${state.nodes} nodes`;
    case 'failed':
      return state.reason;
    default:
      return '';
  }
}

/** Called synchronously for each transition, in order. Must not throw. */
export type LifecycleListener = (state: LifecycleState, previous: LifecycleState) => void;

/**
 * The lifecycle state of a node, with its listeners. Any state may follow any other, except that `stopping` is final. A
 * `failed` node keeps its error, so that waiters get the error itself.
 */
export class Lifecycle {
  #state: LifecycleState = { phase: 'starting' };
  #failure: FlotillaError | undefined;
  readonly #listeners = new Set<LifecycleListener>();

  get state(): LifecycleState {
    return this.#state;
  }

  /** The error that made the node fail; undefined unless the state is `failed`. */
  get failure(): FlotillaError | undefined {
    return this.#state.phase === 'failed' ? this.#failure : undefined;
  }

  /** Calls `listener` for every later transition, until the returned function is called. */
  watch(listener: LifecycleListener): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** Changes to `state`. Ignored once the node is stopping, or if nothing changes. */
  to(state: Exclude<LifecycleState, { phase: 'failed' }>): void {
    this.#enter(state);
  }

  /** Enters `failed`. Only the first error is kept, as later ones are its consequences. */
  fail(error: FlotillaError): void {
    if (this.#state.phase === 'stopping' || this.#state.phase === 'failed') return;
    this.#failure = error;
    this.#enter({ phase: 'failed', reason: error.message, ...(isRemoval(error) && { wasRemoved: true }) });
  }

  /**
   * Resolves once the node is ready; at once if it is.
   *
   * Rejects with the failure's own error when the node fails, with Shutdown when it stops, with Aborted on `signal`.
   */
  async whenReady(signal?: AbortSignal): Promise<void> {
    await waitUntil({
      watch: (listener) => this.watch(listener),
      check: () => {
        const { phase } = this.#state;
        if (phase === 'failed') throw this.#failure ?? internalError('the node failed without an error');
        if (phase === 'stopping') throw nodeStops();
        return phase === 'ready' ? phase : undefined;
      },
      signal,
      aborted: () => abortedByCaller('waiting for the node to be ready', signal),
    });
  }

  #enter(state: LifecycleState): void {
    const previous = this.#state;
    const isSame = previous.phase === state.phase && lifecycleDetail(previous) === lifecycleDetail(state);
    if (isSame || previous.phase === 'stopping') return;
    this.#state = state;
    for (const listener of this.#listeners) listener(state, previous);
  }
}

/** The one-hot form of a state: exactly one phase is 1. */
export function oneHot(state: LifecycleState, phase: LifecyclePhase): 0 | 1 {
  return state.phase === phase ? 1 : 0;
}
