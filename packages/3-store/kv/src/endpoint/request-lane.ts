import { utf8Encode } from '@flotilla/bytes/internal';
import { invalidArgument } from '@flotilla/errors/internal';
import {
  ANY_VERSION,
  type Command,
  decodeLaneRequest,
  encodeBatch,
  encodeClusterMap,
  encodeErrorReply,
  encodeJsonReply,
  encodeKeyedAnswer,
  encodeMapChanges,
  encodeReply,
  isPing,
  type KeyedAnswer,
  type KeyedCall,
  type KeyedWrite,
  relayedRequestOf,
  SHARDED_KEYSPACE,
} from '@flotilla/protocol/internal';
import type { ConnectionGate } from '../access/connection-gate.js';
import type { EndpointAccess } from '../access/endpoint-access.js';
import type { RequestGate } from '../access/request-gate.js';
import { noMachine } from '../state-machine/call-handler.js';
import { refuseLockOut } from './access-handlers.js';
import { type AdminServices, serveAdmin } from './admin-handlers.js';
import { clusterMapOf } from './greeting.js';
import type { GroupExports } from './group-exports.js';
import { noKeys } from './refusals.js';
import type { EndpointContext } from './endpoint-context.js';
import { hasWorkingReplica, type Relay } from './relay.js';

/** Applies requests once for their idempotency keys. `gate` is that of the sender's token. */
export interface KeyedRequests {
  /** Resolves to the outcome of a machine's command. */
  call(call: KeyedCall, gate: RequestGate | undefined): Promise<Uint8Array>;
  write(write: KeyedWrite, gate: RequestGate | undefined): Promise<KeyedAnswer>;
}

export interface LaneServices extends AdminServices, EndpointContext {
  relay(): Relay | undefined;
  once(): KeyedRequests | undefined;
  readonly exports: GroupExports;
  readonly access: EndpointAccess;
}

/** Answers a request on the request lane. Never rejects: errors are encoded in the answer. */
export async function serveLane(
  services: LaneServices,
  gate: ConnectionGate,
  body: Uint8Array,
  signal: AbortSignal,
): Promise<Uint8Array> {
  try {
    if (isPing(body)) return encodeReply(new Uint8Array(0));
    const relayed = relayedRequestOf(body);
    const request = decodeLaneRequest(relayed ?? body);
    if (request.kind === 'token') return encodeJsonReply(await gate.present(request.token));
    if (request.kind === 'callOnce') {
      const once = services.groups.calls && services.once();
      if (once === undefined) throw noMachine();
      return encodeReply(await gate.admitKeyed(commandOf(request), (own) => once.call(request, own)));
    }
    if (request.kind === 'writeOnce') {
      if (services.adminOnly === true) throw noKeys();
      const once = services.once();
      if (once === undefined)
        throw invalidArgument('idempotencyKey', 'this server has no gateway, which records such keys');
      return encodeReply(encodeKeyedAnswer(await gate.admitKeyed(request.command, (own) => once.write(request, own))));
    }
    gate.checkLane(request);
    switch (request.kind) {
      case 'map': {
        const map = clusterMapOf(services.node);
        return encodeReply(request.known === undefined ? encodeClusterMap(map) : encodeMapChanges(map, request.known));
      }
      case 'export': {
        if (services.adminOnly === true) throw noKeys();
        const { group } = request.request;
        const relay = hasWorkingReplica(services, group) ? undefined : services.relay();
        if (relay !== undefined && relayed !== undefined) return await relay.ask(group, relayed, signal);
        return encodeReply(await services.exports.page(request.request, signal));
      }
      case 'verify':
        return encodeJsonReply(await services.access.tokens.verify(request.token));
      case 'keyspace':
        return encodeJsonReply(await services.access.resolve(request.name, request.create));
      case 'admin':
        refuseLockOut(services.node, request.request, gate.tls);
        return encodeJsonReply(await serveAdmin(services, request.request, signal));
    }
  } catch (error) {
    return encodeErrorReply(error);
  }
}

function commandOf({ headKey, call }: KeyedCall): Command {
  const body = encodeBatch({ version: ANY_VERSION, calls: [call] });
  return { keyspace: SHARDED_KEYSPACE, operation: { kind: 'call', key: utf8Encode(headKey), body } };
}
