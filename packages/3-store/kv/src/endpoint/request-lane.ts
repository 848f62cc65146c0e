import {
  decodeLaneRequest,
  encodeClusterMap,
  encodeErrorReply,
  encodeJsonReply,
  encodeMapChanges,
  encodeReply,
  isPing,
  type KeyedCall,
  relayedRequestOf,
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

/**
 * Applies a command once for its idempotency key, and resolves to its outcome.
 *
 * @param gate That of the sender's token
 */
export type CallOnce = (call: KeyedCall, gate: RequestGate | undefined) => Promise<Uint8Array>;

export interface LaneServices extends AdminServices, EndpointContext {
  relay(): Relay | undefined;
  callOnce(): CallOnce | undefined;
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
      const callOnce = services.groups.calls && services.callOnce();
      if (callOnce === undefined) throw noMachine();
      return encodeReply(await gate.admitKeyedCall(request, (own) => callOnce(request, own)));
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
