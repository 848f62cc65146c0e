// Whether a command of a session is to be applied (thesis, section 6.3).
import { ANY_VSHARD, type SessionCommand } from '@flotilla/wire/internal';
import { expiredResult, okResult } from './session-result.js';
import { type Session, type SessionTable, textOf } from './session-table.js';

/** The vShard under which the table has the session of a command. */
export function sessionVshard({ opens, vshard }: SessionCommand): number {
  return opens === undefined ? vshard : ANY_VSHARD;
}

/** Uses or opens the session of a command, and drops the results that its client has got. Undefined if it has none. */
export function enterSession(table: SessionTable, request: SessionCommand): Session | undefined {
  const { clientId, opens, stamp } = request;
  const session =
    table.use(clientId, sessionVshard(request)) ?? (opens && table.openOnce(clientId, opens.generation, opens.ttlMs));
  if (session === undefined || (stamp !== undefined && stamp !== session.stamp)) return undefined;
  table.acknowledge(session, request.acknowledged);
  return session;
}

/** The result of a command that is not to be applied: its stored one, or a refusal. Undefined if it is new. */
export function knownResultIn(session: Session | undefined, request: SessionCommand): Uint8Array | undefined {
  if (session === undefined)
    return expired(request, 'there is no such session: it was never opened, or it has expired');
  if (request.sequence > session.acknowledged) return session.results.get(request.sequence);
  return expired(request, `its result up to sequence ${session.acknowledged} is not kept`);
}

/** The same for a command that is not in the log yet. It changes nothing. */
export function knownResultOf(table: SessionTable, request: SessionCommand): Uint8Array | undefined {
  const { clientId, opens, stamp } = request;
  const session = table.find(clientId, sessionVshard(request));
  if (session === undefined && opens !== undefined && table.generations.admits(opens.generation, textOf(clientId)))
    return undefined;
  return knownResultIn(stamp === undefined || stamp === session?.stamp ? session : undefined, request);
}

/** If all requests of a joint envelope are new, calls `applyCommand`. If that returns true, stores their results. */
export function applyTogether(
  table: SessionTable,
  requests: readonly SessionCommand[],
  applyCommand: () => boolean,
): void {
  const sessions = requests.map((request) => enterSession(table, request));
  // A later request may have evicted the session of an earlier one, or acknowledged it.
  const isNew = (request: SessionCommand, at: number): boolean =>
    sessions[at] === table.find(request.clientId, sessionVshard(request)) &&
    knownResultIn(sessions[at], request) === undefined;
  if (!requests.every(isNew) || !applyCommand()) return;
  for (const [at, { sequence, command: result }] of requests.entries()) {
    const session = sessions[at] as Session;
    // Storing a result may evict older ones, as if they had been acknowledged.
    if (sequence <= session.acknowledged || session.results.has(sequence)) continue;
    table.reserve(session, sequence);
    table.store(session, sequence, okResult(result));
  }
}

function expired({ clientId, sequence }: SessionCommand, why: string): Uint8Array {
  return expiredResult(
    clientId,
    `sequence ${sequence} was not applied: ${why}; open a new session. An earlier attempt may have been applied`,
  );
}
