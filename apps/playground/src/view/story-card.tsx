import type { VNode } from 'preact';
import type { Player } from '../player/player.js';
import { usePlayer } from '../player/use-player.js';
import { lostMachines, availabilityOf } from '../run/availability.js';

/** Describes the current step in one sentence, with a button for the next. */
export function StoryCard({ player }: { readonly player: Player }): VNode {
  const record = usePlayer(player, ({ record: shown }) => shown);
  const isStory = usePlayer(player, ({ subject }) => subject.kind === 'scenario');
  const step = usePlayer(player, ({ record: shown, timeMs }) => shown.stepAt(timeMs));
  const failure = usePlayer(player, (shown) => shown.failure);
  const said = record.steps[Math.max(0, step)];
  if (failure !== undefined) {
    return (
      <section class="story" role="alert">
        <p class="says">This run could not be simulated.</p>
        <p class="more">{failure}</p>
      </section>
    );
  }
  if (!isStory) return <FreePlay player={player} />;
  if (said === undefined) {
    return (
      <section class="story" aria-label="Story">
        <p class="says">Starting three real servers …</p>
        <p class="more">They run in this page, in slow motion.</p>
      </section>
    );
  }
  const count = record.steps.length;
  const shown = Math.max(0, step);
  return (
    <section class="story" aria-label="Story">
      <div aria-live="polite" data-testid="story">
        <p class="says">{said.says}</p>
        <p class="more">{said.more}</p>
      </div>
      <div class="steps">
        <button type="button" disabled={shown === 0} onClick={() => player.goToStep(shown - 1)}>
          Back
        </button>
        <button type="button" class="primary" disabled={shown === count - 1} onClick={() => player.goToStep(shown + 1)}>
          Next
        </button>
        <span data-testid="step">
          {shown + 1} of {count}
        </span>
      </div>
    </section>
  );
}

/** In free play, the card describes what the cluster can still do. */
function FreePlay({ player }: { readonly player: Player }): VNode {
  const state = usePlayer(player, ({ record, timeMs }) => record.stateAt(timeMs));
  const { kind, says, more } = availabilityOf(state, lostMachines(state));
  return (
    <section class={`story availability ${kind}`} aria-label="State">
      <div role="status" data-testid="standing">
        <p class="says">{says}</p>
        <p class="more">{more}</p>
      </div>
      <p class="steps">
        Click a server or a link, write something, and press Play. Any run can be repeated, and shared by its link.
      </p>
    </section>
  );
}
