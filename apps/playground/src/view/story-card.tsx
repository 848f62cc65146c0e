import type { VNode } from 'preact';
import type { Player } from '../player/player.js';
import { usePlayer } from '../player/use-player.js';
import { lostComputers, availabilityOf } from '../run/availability.js';
import { CONTENTS, MANUAL } from '../scenarios/contents.js';

/** Describes the current step in one sentence, with a button for the next. */
export function StoryCard({ player }: { readonly player: Player }): VNode {
  const subject = usePlayer(player, (shown) => shown.subject);
  const step = usePlayer(player, (shown) => shown.step);
  const failure = usePlayer(player, (shown) => shown.failure);
  const isPlaying = usePlayer(player, (shown) => shown.isPlaying);
  if (failure !== undefined) return <Notice role="alert" says="This run could not be simulated." more={failure} />;
  if (subject.kind === 'plan') return <FreePlay player={player} />;
  const listed = CONTENTS.find(({ id }) => id === subject.id);
  if (step === undefined || listed === undefined) {
    return <Notice role="status" says="Starting real servers …" more="They run in this page, in slow motion." />;
  }
  const { steps } = player.record;
  const at = steps.indexOf(step);
  return (
    <section class="story" aria-label="Story">
      <div aria-live="polite" data-testid="story">
        <p class="says">
          {step.says
            .split(/\b(n\d+)\b/)
            .map((part, key) => (step.focus.nodes.includes(part) ? <mark key={key}>{part}</mark> : part))}
        </p>
        <p class="more">{step.more}</p>
      </div>
      <div class="steps">
        <button type="button" disabled={at === 0} onClick={() => player.goToStep(at - 1)}>
          Back
        </button>
        <button type="button" onClick={() => player.toggle()}>
          {isPlaying ? 'Pause' : 'Play'}
        </button>
        <button
          type="button"
          class="primary"
          disabled={at === steps.length - 1}
          onClick={() => player.goToStep(at + 1)}
        >
          Next
        </button>
        <p>
          <span data-testid="step">
            {at + 1} of {steps.length}
          </span>
          <a href={MANUAL + listed.page}>Rule: {listed.rule}</a>
        </p>
      </div>
      <i class="progress" style={{ width: `${(100 * (at + 1)) / steps.length}%` }} />
    </section>
  );
}

function Notice(props: { readonly role: 'alert' | 'status'; readonly says: string; readonly more: string }): VNode {
  return (
    <section class="story" role={props.role}>
      <div>
        <p class="says">{props.says}</p>
        <p class="more">{props.more}</p>
      </div>
    </section>
  );
}

/** In free play, the card describes what the cluster can still do. */
function FreePlay({ player }: { readonly player: Player }): VNode {
  const state = usePlayer(player, ({ record, timeMs }) => record.stateAt(timeMs));
  const { kind, says, more } = availabilityOf(state, lostComputers(state));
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
