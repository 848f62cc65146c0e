import { messageWords } from '@flotilla/console/run/describe-messages';
import { isHeartbeat, type RunRecord } from '@flotilla/console/run/run-record';
import type { Choice } from '@flotilla/console/view/ring';
import type { VNode } from 'preact';

const SHOWN_MAX = 5;
/** Older messages are ignored (ms). */
const BACK_MS = 600;

/** A text alternative to the picture: the latest messages, newest first. */
export function EventList(props: {
  readonly record: RunRecord;
  readonly timeMs: number;
  readonly group: number;
  readonly choose: (choice: Choice) => void;
}): VNode {
  const { record, timeMs, group, choose } = props;
  const latest = record
    .flightsBetween(timeMs - BACK_MS, timeMs + 0.001, group)
    .filter(({ message }) => !isHeartbeat(message))
    .slice(-SHOWN_MAX)
    .reverse();
  return (
    <ol class="event-list" aria-label="Latest messages, the newest first">
      {latest.map(({ message, isLost, sentMs, endMs }) => (
        <li key={message.id}>
          <button type="button" onClick={() => choose({ kind: 'message', message })}>
            {messageWords(message).title}
            {isLost && (endMs ?? sentMs) <= timeMs ? <em> · lost</em> : null}
          </button>
        </li>
      ))}
      {latest.length === 0 ? <li class="quiet">Only heartbeats: all is quiet.</li> : null}
    </ol>
  );
}
