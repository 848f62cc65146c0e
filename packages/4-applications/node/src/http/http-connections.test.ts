import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { HttpConnections } from './http-connections.js';

test('a connection lets go of a request that has been read, but not of the one behind it', () => {
  const [connections, socket] = [new HttpConnections(), new EventEmitter()];
  connections.add(socket as never);
  // They never call themselves complete, so `awaitsBody` tells whether one is still held.
  const requests = [1, 2].map(() => Object.assign(new EventEmitter(), { socket, complete: false }));
  for (const request of requests) connections.receive(request as never);
  expect(requests.map((request) => (request.emit('end'), connections.awaitsBody()))).toEqual([true, false]);
});
