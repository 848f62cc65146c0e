import type { IoEvent } from './record-io.js';

/** What each process did between the call of one put and its result. */
export interface PutEvents {
  readonly begin: number;
  readonly end: number;
  readonly client: readonly IoEvent[];
  readonly leader: readonly IoEvent[];
  readonly followers: readonly (readonly IoEvent[])[];
}

/** A part of a put. Times in µs since its call. */
export interface Step {
  readonly step: string;
  readonly from: number;
  readonly to: number;
}

/**
 * The steps of a put, with the follower that answered first. Messages that carry the put are recognised by their size.
 * Empty if a step is missing, as when a follower is still busy with the put before.
 */
export function putSteps({ begin, end, client, leader, followers }: PutEvents, valueBytes: number): readonly Step[] {
  const carrying = (events: readonly IoEvent[], kind: IoEvent['kind'], after: Moment): Moment =>
    next(
      events.filter(({ bytes }) => bytes >= valueBytes),
      kind,
      after,
    );
  const called = { at: begin, link: '' };
  const requested = carrying(client, 'sent', called);
  const arrived = carrying(leader, 'received', requested);
  const replicated = carrying(leader, 'sent', arrived);
  const written = next(leader, 'write', arrived);
  const durable = next(leader, 'durable', written);
  const [first] = followers
    .map((events) => {
      const received = carrying(events, 'received', replicated);
      const write = next(events, 'write', received);
      const stored = next(events, 'durable', write);
      const sent = next(events, 'sent', stored, received.link);
      return { received, write, stored, sent, heard: next(leader, 'received', sent, received.link) };
    })
    .toSorted((a, b) => a.heard.at - b.heard.at);
  if (first === undefined) return [];
  const quorum = first.heard.at > durable.at ? first.heard : durable;
  const answered = next(leader, 'sent', quorum, requested.link);
  const returned = next(client, 'received', answered, requested.link);
  if (returned === NEVER) return [];
  const step = (name: string, from: Moment, to: Pick<Moment, 'at'>): Step => ({
    step: name,
    from: from.at - begin,
    to: to.at - begin,
  });
  return [
    step('client: encode', called, requested),
    step('network: to the leader', requested, arrived),
    step('leader: propose', arrived, replicated),
    step('leader: disk', written, durable),
    step('network: to a follower', replicated, first.received),
    step('follower: append', first.received, first.write),
    step('follower: disk', first.write, first.stored),
    step('follower: acknowledge', first.stored, first.sent),
    step('network: back to the leader', first.sent, first.heard),
    step('leader: commit and apply', quorum, answered),
    step('network: to the client', answered, returned),
    step('client: decode', returned, { at: end }),
  ];
}

type Moment = Pick<IoEvent, 'at' | 'link'>;

const NEVER: Moment = { at: Number.MAX_VALUE, link: '' };

function next(events: readonly IoEvent[], kind: IoEvent['kind'], after: Moment, link?: string): Moment {
  return (
    events.find((event) => event.kind === kind && event.at >= after.at && event.link === (link ?? event.link)) ?? NEVER
  );
}
