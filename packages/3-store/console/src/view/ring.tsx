import type { VNode } from 'preact';
import { type ClusterState, groupsLedBy, linkKey, type NodeState } from '../run/cluster-state.js';
import { messageWords } from '../run/describe-messages.js';
import type { Focus, LoggedEntry, SentMessage } from '../run/run-event.js';
import { type Flight, isHeartbeat, LOSS_SHOWN_MS, type RunRecord } from '../run/run-record.js';
import type { LinkState } from '../run/run-plan.js';
import { type Anchor, boxOfText, LabelRoom, LETTER_PX } from './label-room.js';
import { shownNodes } from './shown-nodes.js';
import { termClass } from './term-colour.js';

/** The selected part of the picture. */
export type Choice =
  | { readonly kind: 'node'; readonly node: string }
  | { readonly kind: 'link'; readonly a: string; readonly b: string }
  | { readonly kind: 'message'; readonly message: SentMessage }
  | { readonly kind: 'entry'; readonly node: string; readonly entry: LoggedEntry }
  | undefined;

/** Options for `Ring`. */
export interface RingProps {
  readonly record: RunRecord;
  readonly timeMs: number;
  readonly group: number;
  /** The longest that a follower waits (ms); undefined: how long they have waited is not shown. */
  readonly waitMaxMs: number | undefined;
  readonly choice: Choice;
  readonly choose: (choice: Choice) => void;
  /** Its nodes are highlighted. */
  readonly focus?: Focus | undefined;
  /** The label of a node that is down (default `crashed`). */
  readonly downWord?: string;
}

interface Point {
  readonly x: number;
  readonly y: number;
}

const WIDTH = 400;
const HEIGHT = 336;
/** From the edge to the middle of the highest node, and of the lowest. */
const MARGIN = 68;
const NODE_RADIUS = 36;
const WAIT_RADIUS = 42;
const MARK_RADIUS = 51;
/** The part of its way after which a lost message turns into a cross. */
const LOST_WAY = 0.35;
/** Width of a node's name, in letters as wide as they are high. */
const NAME_PX = 92;

/** Places in a ring, the first at the top; a single node is in the middle. */
function placesOf(names: readonly string[]): ReadonlyMap<string, Point> {
  // With an odd number of nodes, none is at the very bottom of the ring, so the ring can be higher.
  const lowest = names.length % 2 === 0 || names.length === 1 ? 1 : Math.cos(Math.PI / names.length);
  const radius = { x: 154, y: (HEIGHT - 2 * MARGIN) / (1 + lowest) };
  const centre = { x: WIDTH / 2, y: MARGIN + radius.y };
  return new Map(
    names.map((name, at) => {
      if (names.length === 1) return [name, centre];
      const angle = (2 * Math.PI * at) / names.length - Math.PI / 2;
      return [name, { x: centre.x + radius.x * Math.cos(angle), y: centre.y + radius.y * Math.sin(angle) }];
    }),
  );
}

/** The servers in a ring, the links between them, and the messages in flight. */
export function Ring(props: RingProps): VNode {
  const { record, timeMs, group, choice, choose } = props;
  const state = record.stateAt(timeMs);
  const nodes = shownNodes(state, group);
  const places = placesOf(nodes.map(({ name }) => name));
  const pairs = nodes.flatMap((a, at) => nodes.slice(at + 1).map((b) => [a.name, b.name] as const));
  const room = new LabelRoom();
  const placeOf = (name: string): Point => places.get(name) as Point;
  for (const node of nodes) {
    const { x, y } = placeOf(node.name);
    room.reserve({ left: x - NAME_PX / 3, top: y - 18, right: x + NAME_PX / 3, bottom: y + 18 });
    room.reserve(boxOfText(roleLabel(state, node, props), x, y + roleOffset(y)));
  }
  const links = pairs.map(([a, b]) => {
    const [from, to, linkState] = [placeOf(a), placeOf(b), state.links.get(linkKey(a, b)) ?? 'whole'];
    const { x, y } = linkLabelPlace(from, to);
    // Where links cross, a label would not show which one it is about.
    const hasLabel = linkState !== 'whole' && nodes.length <= 3 && room.take(boxOfText(linkState, x, y));
    return { a, b, from, to, state: linkState, hasLabel };
  });
  const flights = record.flightsAt(timeMs, group);
  const labelled = nodes.length <= 3 ? flights : onePerLabel(flights);
  const dots = flights.flatMap(
    (flight) => dotOf(flight, timeMs, places, labelled.includes(flight) ? room : undefined) ?? [],
  );
  return (
    <svg
      class="ring"
      viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
      role="group"
      aria-label="Servers and the messages between them"
    >
      {links.map((link) => (
        <Link
          key={linkKey(link.a, link.b)}
          {...link}
          isChosen={choice?.kind === 'link' && linkKey(choice.a, choice.b) === linkKey(link.a, link.b)}
          choose={choose}
        />
      ))}
      {nodes.map((node) => (
        <RingNode key={node.name} {...props} state={state} node={node} at={places.get(node.name) as Point} />
      ))}
      {dots.map((dot) => (
        <Dot key={dot.message.id} {...dot} choose={choose} />
      ))}
    </svg>
  );
}

/** A crowded ring has no room to repeat a label. */
function onePerLabel(flights: readonly Flight[]): readonly Flight[] {
  const arriving = flights.filter(({ isLost }) => !isLost);
  return [...new Map(arriving.map((flight) => [messageWords(flight.message).label, flight])).values()];
}

/** Attributes that make a part of the picture a button, for pointer and keyboard. */
export function button(label: string, act: () => void): object {
  return {
    role: 'button',
    // Attributes of SVG know capitals.
    tabindex: 0,
    'aria-label': label,
    onClick: act,
    onKeyDown: (event: KeyboardEvent) => {
      if (event.key !== 'Enter' && event.key !== ' ') return;
      event.preventDefault();
      event.stopPropagation();
      act();
    },
  };
}

const LINK_WORDS: Readonly<Record<LinkState, string>> = { whole: 'works', cut: 'is cut', slow: 'is slow' };

function linkLabelPlace(from: Point, to: Point): Point {
  return { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 + 4 };
}

function Link(props: {
  readonly a: string;
  readonly b: string;
  readonly from: Point;
  readonly to: Point;
  readonly state: LinkState;
  readonly isChosen: boolean;
  readonly hasLabel: boolean;
  readonly choose: (choice: Choice) => void;
}): VNode {
  const { a, b, from, to, state, isChosen, choose } = props;
  const line = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
  return (
    <g
      class={`link ${state} ${isChosen ? 'chosen' : ''}`}
      data-testid={`link-${a}-${b}`}
      {...button(`Link between ${a} and ${b}: ${LINK_WORDS[state]}`, () => choose({ kind: 'link', a, b }))}
    >
      <line {...line} class="grip" />
      <line {...line} class="wire" />
      {props.hasLabel ? <text {...linkLabelPlace(from, to)}>{state}</text> : null}
    </g>
  );
}

/** The state of a node at a time, in one word. */
export function roleWord(state: ClusterState, node: NodeState, group: number): string {
  const replica = node.replicas.get(group);
  if (node.process === 'down') return 'crashed';
  if (node.process === 'paused') return 'paused';
  if (replica === undefined) return 'no copy';
  const members = state.members.get(group);
  if (members?.learners.includes(node.name) === true && !members.voters.includes(node.name)) return 'learner';
  return replica.role === 'pre-candidate' ? 'asks first' : replica.role;
}

/** With many groups, describes a server by the groups that it leads. Undefined for a single group. */
function ledGroups(state: ClusterState, name: string): string | undefined {
  if (state.members.size < 2) return undefined;
  const led = groupsLedBy(state, name);
  return led.length === 1 ? `leads group ${led.join()}` : `leads ${led.length || 'no'} groups`;
}

function roleLabel(state: ClusterState, node: NodeState, { group, downWord }: RingProps): string {
  const word = roleWord(state, node, group);
  if (node.process === 'down') return downWord ?? word;
  // An election or a pause matters more than what else the server leads.
  return ['leader', 'follower', 'no copy'].includes(word) ? (ledGroups(state, node.name) ?? word) : word;
}

/** From the middle of a node to the baseline of its role, which lies outside the ring. */
function roleOffset(y: number): number {
  return y < 0.45 * HEIGHT ? -MARK_RADIUS - 5 : MARK_RADIUS + 14;
}

function RingNode(
  props: RingProps & { readonly state: ClusterState; readonly node: NodeState; readonly at: Point },
): VNode {
  const { record, timeMs, group, waitMaxMs, choice, choose, state, node, at, downWord, focus } = props;
  const { name } = node;
  const replica = node.replicas.get(group);
  const word = roleWord(state, node, group);
  const waits =
    waitMaxMs !== undefined &&
    node.process === 'up' &&
    replica !== undefined &&
    replica.role !== 'leader' &&
    word !== 'learner';
  const patience = waits ? record.patienceAt(name, group, timeMs, waitMaxMs) : 0;
  const isChosen = choice?.kind === 'node' && choice.node === name;
  const term = replica === undefined || replica.term === 0 ? '' : `term ${replica.term}`;
  const said = node.process === 'down' ? (downWord ?? word) : word;
  const around = 2 * Math.PI * WAIT_RADIUS;
  return (
    <g
      class={`node ${word.replace(' ', '-')} ${termClass(replica?.term ?? 0)} ${isChosen ? 'chosen' : ''}`}
      data-testid={`node-${name}`}
      transform={`translate(${at.x} ${at.y})`}
      {...button(`${name}: ${said}${term === '' ? '' : `, ${term}`}`, () => choose({ kind: 'node', node: name }))}
    >
      {focus?.panel === 'servers' && focus.nodes.includes(name) ? <circle r={MARK_RADIUS} class="marked" /> : null}
      <circle r={WAIT_RADIUS} class="halo" />
      {patience > 0 ? (
        <circle
          r={WAIT_RADIUS}
          class="patience"
          stroke-dasharray={`${patience * around} ${around}`}
          transform="rotate(-90)"
        />
      ) : null}
      <circle r={NODE_RADIUS} class="body" />
      <text y="-3" class="name" style={{ fontSize: `${Math.min(17, NAME_PX / name.length)}px` }}>
        {name}
      </text>
      <text y="14" class="term">
        {term}
      </text>
      <text y={roleOffset(at.y)} class="role">
        {roleLabel(state, node, props)}
      </text>
    </g>
  );
}

/** Whether a link runs more from side to side than up and down, by the direction of its side. */
function isLevel({ x }: Point): boolean {
  return Math.abs(x) < 0.5;
}

/** A label grows away from its link. */
function anchorOf(side: Point): Anchor {
  if (isLevel(side)) return 'middle';
  return side.x > 0 ? 'start' : 'end';
}

/** Positions the label of a dot at `x` inside the picture and clear of servers. Replies get a separate row. */
function labelPlace(side: Point, x: number, label: string, isReply: boolean): Point {
  const width = label.length * LETTER_PX;
  if (isLevel(side)) return { x: (1 - (2 * x) / WIDTH) * 0.7 * width, y: (isReply ? 30 : 16) * side.y + 4 };
  const beside = 13 * side.x;
  const beyond = side.x < 0 ? Math.max(0, width - x - beside) : Math.min(0, WIDTH - x - beside - width);
  return { x: beside + beyond, y: 16 * side.y + (isReply ? 10 : 2) };
}

/** How much of its way a message has travelled, from 0 to 1. */
export function progressOf({ sentMs, endMs, isLost }: Flight, timeMs: number): number {
  const lastsMs = isLost || endMs === undefined ? 2 * LOSS_SHOWN_MS : endMs - sentMs;
  return Math.min(1, (timeMs - sentMs) / Math.max(lastsMs, 1));
}

/** A message in the picture. The place of its label is relative to the dot. */
interface PlacedDot extends Point {
  readonly message: SentMessage;
  readonly fades: boolean;
  readonly label?: Point & { readonly text: string; readonly anchor: Anchor };
}

/** Undefined if one of its ends is not shown. @param room Undefined: it gets no label */
function dotOf(
  flight: Flight,
  timeMs: number,
  places: ReadonlyMap<string, Point>,
  room: LabelRoom | undefined,
): PlacedDot | undefined {
  const { message, isLost } = flight;
  const from = places.get(message.from);
  const to = places.get(message.to);
  if (from === undefined || to === undefined) return undefined;
  const way = Math.min(isLost ? LOST_WAY : 1, progressOf(flight, timeMs));
  // Each direction has a side of the link to itself.
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const side = { x: -(to.y - from.y) / length, y: (to.x - from.x) / length };
  const edge = NODE_RADIUS / length;
  const along = edge + way * (1 - 2 * edge);
  const x = from.x + (to.x - from.x) * along + 7 * side.x;
  const y = from.y + (to.y - from.y) * along + 7 * side.y;
  const dot = { message, x, y, fades: isLost && way === LOST_WAY };
  const { label: text } = messageWords(message);
  if (text === '' || dot.fades) return dot;
  const label = { ...labelPlace(side, x, text, message.kind.endsWith('reply')), text, anchor: anchorOf(side) };
  return room?.take(boxOfText(text, x + label.x, y + label.y, label.anchor)) === true ? { ...dot, label } : dot;
}

function Dot({
  message,
  x,
  y,
  fades,
  label,
  choose,
}: PlacedDot & { readonly choose: (choice: Choice) => void }): VNode {
  return (
    <g
      class={`dot ${termClass(message.term)} ${isHeartbeat(message) ? 'heartbeat' : ''} ${fades ? 'lost' : ''}`}
      transform={`translate(${x.toFixed(1)} ${y.toFixed(1)})`}
      onClick={() => choose({ kind: 'message', message })}
    >
      <circle r="14" class="grip" />
      {fades ? <path d="M-5-5L5 5M5-5L-5 5" /> : <circle r={isHeartbeat(message) ? 3.5 : 7} />}
      {label === undefined ? null : (
        <text x={label.x} y={label.y} class={label.anchor}>
          {label.text}
        </text>
      )}
    </g>
  );
}
