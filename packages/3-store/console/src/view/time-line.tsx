import type { VNode } from 'preact';
import type { Role } from '../run/run-event.js';
import type { Action, TimedAction } from '../run/run-plan.js';
import { type Flight, isHeartbeat, type RunRecord } from '../run/run-record.js';
import type { Choice } from './ring.js';
import { shownNodes } from './shown-nodes.js';
import { termClass } from './term-colour.js';
import { useWidth } from './use-width.js';

/** From the first lane to the last. It is fixed, so that nothing below moves when servers come and go. */
const LANES_PX = 72;
const TOP_PX = 24;
/** Room for names of servers: at least so much, and more for long ones. */
const LEFT_MIN_PX = 34;
const PX_PER_LETTER = 9;
const ACTION_PX_PER_LETTER = 6.8;
/** Part of its way after which a lost message ends: between two lanes. */
const LOST_WAY = 0.4;
/** Room to the right of the present. */
const AHEAD_PX = 26;

/** Options for `TimeLine`. */
export interface TimeLineProps {
  readonly record: RunRecord;
  readonly timeMs: number;
  readonly group: number;
  readonly choose: (choice: Choice) => void;
  /** How fast time passes from right to left. */
  readonly pxPerMs: number;
}

/**
 * The last moments: a lane for each server, a line for each message. It scrolls once the present is at the right edge.
 */
export function TimeLine({ record, timeMs, group, choose, pxPerMs }: TimeLineProps): VNode {
  const [place, width] = useWidth<HTMLDivElement>(1100);
  const names = shownNodes(record.stateAt(timeMs), group).map(({ name }) => name);
  const left = Math.max(LEFT_MIN_PX, ...names.map((name) => PX_PER_LETTER * name.length));
  const seenMs = Math.max(0, width - left - AHEAD_PX) / pxPerMs;
  const fromMs = Math.max(0, timeMs - seenMs);
  const xOf = (ms: number): number => (ms - fromMs) * pxPerMs;
  const lanePx = LANES_PX / Math.max(2, names.length - 1);
  const lanes = new Map(names.map((name, at) => [name, TOP_PX + at * lanePx]));
  const height = TOP_PX + LANES_PX + 10;
  return (
    <div class="time-line" ref={place}>
      <svg
        width={width}
        height={height}
        role="img"
        aria-label="The last moments: a lane for each server, a line for each message"
      >
        {names.map((name) => (
          <text key={name} x="0" y={(lanes.get(name) ?? 0) + 4}>
            {name}
          </text>
        ))}
        <svg x={left} width={Math.max(0, width - left)} height={height}>
          {record.flightsBetween(fromMs - seenMs / 4, timeMs, group).map((flight) => (
            <Trace key={flight.message.id} {...{ flight, timeMs, xOf, lanes, choose }} />
          ))}
          {names.flatMap((name) =>
            record
              .spansBetween(name, group, fromMs, timeMs)
              .map((span) => (
                <line
                  key={`${name} ${span.fromMs}`}
                  class={`lane ${laneClass(span.role)} ${termClass(span.term)}`}
                  x1={xOf(span.fromMs)}
                  x2={xOf(span.toMs)}
                  y1={lanes.get(name)}
                  y2={lanes.get(name)}
                />
              )),
          )}
          {record.actions
            .filter(({ atMs }) => atMs >= fromMs && atMs <= timeMs)
            .map((action, at, actions) => (
              <g key={at} class="action">
                <path d={`M${xOf(action.atMs)} 4V${height - 6}`} />
                {!hasRoom(action, actions[at + 1], pxPerMs) ? null : (
                  <text x={xOf(action.atMs) + 4} y="13">
                    {action.kind === 'put' && isWriteAt(actions[at - 1], action.atMs) ? 'writes' : actionWords(action)}
                  </text>
                )}
              </g>
            ))}
          <path class="now" d={`M${xOf(timeMs)} 4V${height - 4}`} />
        </svg>
      </svg>
      <p class="note">Thick lane: leader. Dashed: candidate. Colours are terms.</p>
    </div>
  );
}

/** Among actions that are close together, only the last has a label. */
function hasRoom(action: TimedAction, next: TimedAction | undefined, pxPerMs: number): boolean {
  return next === undefined || (next.atMs - action.atMs) * pxPerMs > actionWords(action).length * ACTION_PX_PER_LETTER;
}

function isWriteAt(action: TimedAction | undefined, ms: number): boolean {
  return action?.kind === 'put' && action.atMs === ms;
}

function laneClass(role: Role | 'down' | 'paused' | 'none'): string {
  return role === 'pre-candidate' ? 'candidate' : role;
}

function Trace(props: {
  readonly flight: Flight;
  readonly timeMs: number;
  readonly xOf: (ms: number) => number;
  readonly lanes: ReadonlyMap<string, number>;
  readonly choose: (choice: Choice) => void;
}): VNode | null {
  const { flight, timeMs, xOf, lanes, choose } = props;
  const { message, sentMs, endMs, isLost } = flight;
  const from = lanes.get(message.from);
  const to = lanes.get(message.to);
  if (from === undefined || to === undefined) return null;
  const lasts = isLost ? 16 : (endMs ?? timeMs + 16) - sentMs;
  const way = Math.min(isLost ? LOST_WAY : 1, Math.max(0, (timeMs - sentMs) / Math.max(lasts, 1)));
  const x1 = xOf(sentMs);
  const x2 = xOf(sentMs + lasts * way);
  const y2 = from + (to - from) * way;
  const isStopped = isLost && way === LOST_WAY;
  return (
    <g
      class={`trace ${termClass(message.term)} ${isHeartbeat(message) ? 'heartbeat' : ''} ${isLost ? 'lost' : ''}`}
      onClick={() => choose({ kind: 'message', message })}
    >
      <line x1={x1} y1={from} x2={x2} y2={y2} class="grip" />
      <line x1={x1} y1={from} x2={x2} y2={y2} />
      {isStopped ? <path d={`M${x2 - 3} ${y2 - 3}l6 6m0 -6l-6 6`} /> : null}
    </g>
  );
}

/** A label of two or three words for an action. */
function actionWords(action: Action): string {
  switch (action.kind) {
    case 'kill':
      return `${action.node} crashes`;
    case 'start':
      return `${action.node} starts`;
    case 'wipe':
      return `${action.node} wiped`;
    case 'pause':
      return `${action.node} paused`;
    case 'resume':
      return `${action.node} goes on`;
    case 'add':
      return 'one more server';
    case 'split':
      return `split group ${action.group}`;
    case 'replicate':
      return `${action.replicas} copies`;
    case 'link':
      return action.state === 'whole' ? 'mended' : action.state;
    case 'put':
      return `write ${action.key} = ${action.value}`;
    case 'get':
      return `read ${action.key}`;
    case 'delete':
      return `delete ${action.key}`;
  }
}
