import { list, optional, struct, varint } from '@flotilla/bytes/internal';
import { timedOut } from '@flotilla/errors/internal';
import { type Runtime, withDeadline } from '@flotilla/runtime';
import type { Transport } from '@flotilla/transport';
import type { Hello } from '@flotilla/wire';
import { ROSTER, type Roster } from '../host/catalog/roster.js';
import { PeerLinks } from '../host/peers/peer-links.js';
import { NO_EPOCH } from '../host/peers/peer-network.js';
import { PeerRequests, RequestId, type RequestKind } from '../host/peers/peer-requests.js';
import { standaloneIdentity } from './members.js';

/** How long a member may take to give its roster (ms). */
export const ROSTER_TIMEOUT_MS = 2_000;

interface RosterAnswer {
  readonly roster: Roster;
  /** As of the applied index. */
  readonly voters: readonly number[];
}

/** Asks a member for its roster. Another member sends its own along. */
export const EXCHANGE_ROSTERS: RequestKind<Roster | undefined, RosterAnswer> = /* @__PURE__ */ (() => ({
  id: RequestId.ExchangeRosters,
  name: 'exchange rosters',
  open: true,
  question: optional(ROSTER),
  answer: struct({ roster: ROSTER, voters: list(varint) }),
}))();

/** What a running member says about its group. */
export interface ProbedMember extends RosterAnswer {
  readonly id: number;
  readonly clusterId: string | undefined;
}

/** The node that asks. */
export interface Prober {
  readonly id: number;
  readonly members: ReadonlyMap<number, string>;
  readonly runtime: Runtime;
  readonly transports: readonly Transport[];
  readonly stopping: AbortSignal;
}

/** Asks the other listed members which group they belong to. Omits those that are down. */
export async function probeMembers(prober: Prober): Promise<ProbedMember[]> {
  const { id, members } = prober;
  const others = new Set([...members.values()].filter((address) => address !== members.get(id)));
  const probes = [...others].map(async (address): Promise<ProbedMember> => {
    const { answer, hello } = await probeMember(prober, address, EXCHANGE_ROSTERS, undefined);
    return { ...answer, id: hello.nodeId, clusterId: hello.clusterId };
  });
  const outcomes = await Promise.allSettled(probes);
  return outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
}

/** Sends one request over a connection of its own, as a node that is not a member. */
export async function probeMember<Q, A>(
  { id, members, runtime, transports, stopping }: Prober,
  address: string,
  kind: RequestKind<Q, A>,
  question: Q,
): Promise<{ readonly answer: A; readonly hello: Hello }> {
  const ignore = (): void => undefined;
  const links: PeerLinks = new PeerLinks({
    runtime,
    transports,
    directory: () => undefined,
    identity: () => standaloneIdentity(id, members, 1),
    serve: (from, body, signal) => requests.serve(from, body, signal),
    control: ignore,
    client: ignore,
  });
  const requests = new PeerRequests({ runtime, epoch: NO_EPOCH, send: (...request) => links.request(...request) });
  const ms = ROSTER_TIMEOUT_MS;
  try {
    return await withDeadline(
      runtime,
      { ms, signal: stopping, expired: () => timedOut('probe', ms) },
      async (signal) => {
        const link = await links.dialForJoin(address, signal);
        try {
          const answer = await requests.ask(link.request, address, kind, question, { timeoutMs: ms, signal });
          return { answer, hello: link.hello };
        } finally {
          link.close();
        }
      },
    );
  } finally {
    await links.close();
  }
}
