import { FlotillaError } from '@flotilla/errors';
import { notReady } from '@flotilla/errors/internal';

/** Nothing was sent, because there is no link to the node. */
export function notConnected(node: number): FlotillaError<'Unreachable'> {
  return new FlotillaError('Unreachable', {
    message: `there is no connection to node ${node}`,
    details: { address: `node ${node}` },
    outcome: 'definite',
  });
}

/** The peer violated the protocol or is not the expected one. */
export function unexpected(address: string, what: string): FlotillaError<'UnexpectedResponse'> {
  return new FlotillaError('UnexpectedResponse', { message: `${address} ${what}`, details: { from: address } });
}

/** Others may be there that this node can speak to: not a mistake in itself, where a cluster has several transports. */
export function cannotDial(address: string): FlotillaError<'Unreachable'> {
  return new FlotillaError('Unreachable', {
    message: `${address} cannot be dialled: this node has no transport for it`,
    details: { address },
    outcome: 'definite',
  });
}

/** Nobody answered at the address in time. */
export function dialTimeout(address: string, ms: number): FlotillaError<'Timeout'> {
  return new FlotillaError('Timeout', {
    message: `${address} did not answer a dial within ${ms} ms`,
    details: { operation: 'dial', ms },
    outcome: 'definite',
  });
}

/** No transport supports a listen address. */
export function noTransport(address: string): FlotillaError<'InvalidConfig'> {
  const reason = `no transport carries ${address}`;
  return new FlotillaError('InvalidConfig', { message: reason, details: { key: 'transports', reason } });
}

/** A snapshot stream has no receiver, or its sender is not admitted. */
export function takesNoSnapshots(): FlotillaError<'NotReady'> {
  return notReady('this node does not take snapshots yet');
}
