/** The phase of a node's life. */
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
  /** The node gave up, or its disk failed, or it was removed; it serves nothing. */
  | { readonly phase: 'failed'; readonly reason: string }
  /** `stop` was called. */
  | { readonly phase: 'stopping' };

/** The word for a state, stable: it is a label of the one-hot gauge. */
export type LifecyclePhase = LifecycleState['phase'];

/** All phases, in the order in which a node meets them. */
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
