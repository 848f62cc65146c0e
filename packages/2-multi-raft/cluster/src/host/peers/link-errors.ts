import type { FlotillaError } from '@flotilla/errors';
import { invalidConfig, notReady, timedOut, unexpectedResponse, unreachable } from '@flotilla/errors/internal';

/** Nothing was sent, because there is no link to the node. */
export function notConnected(node: number): FlotillaError<'Unreachable'> {
  return unreachable(`node ${node}`, `there is no connection to node ${node}`, { outcome: 'definite' });
}

/** The peer violated the protocol or is not the expected one. */
export function unexpected(address: string, what: string): FlotillaError<'UnexpectedResponse'> {
  return unexpectedResponse(address, `${address} ${what}`);
}

/** No transport supports the address. That is normal in a cluster with several transports. */
export function cannotDial(address: string): FlotillaError<'Unreachable'> {
  return unreachable(address, `${address} cannot be dialled: this node has no transport for it`, {
    outcome: 'definite',
  });
}

/** A dial got no answer in time. */
export function dialTimeout(address: string, ms: number): FlotillaError<'Timeout'> {
  return timedOut('dial', ms, { message: `${address} did not answer a dial within ${ms} ms`, outcome: 'definite' });
}

/** No transport supports a listen address. */
export function noTransport(address: string): FlotillaError<'InvalidConfig'> {
  const reason = `no transport carries ${address}`;
  return invalidConfig('transports', reason, { message: reason });
}

/** A snapshot stream has no receiver, or its sender is not admitted. */
export function notReadyForSnapshots(): FlotillaError<'NotReady'> {
  return notReady('this node does not take snapshots yet');
}
