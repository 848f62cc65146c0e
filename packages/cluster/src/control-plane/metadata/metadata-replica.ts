import type { StateMachine } from '../../host/state-machine.js';
import type { MetadataState } from './metadata-state.js';
import { MetadataStateMachine } from './metadata-state-machine.js';
import type { MetadataView } from './metadata-view.js';

/** Group 0's state machine on this node, which is created anew each time the group opens. It updates the view. */
export class MetadataReplica {
  readonly #view: MetadataView;
  readonly #user: (() => StateMachine) | undefined;
  #machine: MetadataStateMachine | undefined;

  /** `user` creates the state machine for user commands. */
  constructor(view: MetadataView, user: (() => StateMachine) | undefined) {
    this.#view = view;
    this.#user = user;
  }

  newStateMachine(): StateMachine {
    this.#machine = new MetadataStateMachine({
      user: this.#user?.(),
      listener: (state) => this.#view.offer(state),
    });
    return this.#machine;
  }

  /** The applied state of group 0, or the view if this node has no replica. */
  get state(): MetadataState {
    return this.#machine?.state ?? this.#view.state;
  }
}
