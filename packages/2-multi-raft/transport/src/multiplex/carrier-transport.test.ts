// The conformance suite runs on a real carrier in examples/own-parts.
import { FlotillaError } from '@flotilla/errors';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { TestHandshake } from '../conformance.js';
import { type Carrier, carrierTransport, ConnectionSet, type MessageSocket } from '../multiplex.js';

const ADDRESS = 'own://host:1';
const accepting = { handshake: new TestHandshake('hello'), accept: (): void => {} };

function silentSocket(destroyed: Error[]): MessageSocket {
  const remote = { address: ADDRESS, tls: undefined, loopback: true };
  return { remote, unsentBytes: 0, attach() {}, send() {}, end() {}, destroy: (error) => void destroyed.push(error) };
}

function failingWith(error: Error): Carrier {
  return { schemes: ['own:'], listen: () => Promise.reject(error), connect: () => Promise.reject(error) };
}

test('a ConnectionSet refuses sockets beyond connectionsMax, until one has ended', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const connections = new ConnectionSet({ runtime: world.createRuntime(), limits: { connectionsMax: 1 } });
  const destroyed: Error[] = [];
  connections.accept(silentSocket(destroyed), accepting);
  connections.accept(silentSocket(destroyed), accepting);
  await world.advance(5_000);
  expect(destroyed).toMatchObject([{ code: 'Overloaded' }, { code: 'Timeout' }]);
  expect(connections.admits()).toBe(true);
});

test('a dial times out although its carrier ignores the signal, and the late socket is destroyed', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const late = Promise.withResolvers<MessageSocket>();
  const carrier = { ...failingWith(new Error('unused')), connect: () => late.promise };
  const transport = carrierTransport(carrier, { runtime: world.createRuntime() });
  await expect(world.settle(transport.dial(ADDRESS, accepting))).rejects.toMatchObject({ code: 'Timeout' });
  const destroyed: Error[] = [];
  late.resolve(silentSocket(destroyed));
  await world.advance(1);
  expect(destroyed).toHaveLength(1);
});

test.for([
  ['InvalidConfig', 'Unreachable', new Error('no')],
  ['AddressInUse', 'Unreachable', Object.assign(new Error('no'), { code: 'EADDRINUSE' })],
  ['Unauthorized', 'Unauthorized', new FlotillaError('Unauthorized', { message: 'no', details: { reason: 'no' } })],
] as const)("a carrier's error becomes %s in listen, and %s in dial", async ([ofListen, ofDial, error]) => {
  const transport = carrierTransport(failingWith(error));
  await expect(transport.listen(ADDRESS, accepting)).rejects.toMatchObject({ code: ofListen });
  await expect(transport.dial(ADDRESS, accepting)).rejects.toMatchObject({ code: ofDial });
});

test('a scheme without its colon is refused at once', () => {
  expect(() => carrierTransport({ ...failingWith(new Error('unused')), schemes: ['own'] })).toThrow('with their colon');
});
