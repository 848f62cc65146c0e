import { expect, test } from 'vitest';
import { endpointAddress } from './endpoint-address.js';

test.each([
  ['wss://App.Example', 'wss://app.example:443'],
  ['wss://app.example/', 'wss://app.example:443'],
  ['wss://app.example/Db/', 'wss://app.example:443/Db/'],
  ['ws://[::1]/db', 'ws://[::1]:80/db'],
  ['ws://localhost:8080/a/b', 'ws://localhost:8080/a/b'],
  ['mem://one', 'mem://one'],
])('%s is dialled as %s', (text, canonical) => {
  expect([endpointAddress(text), endpointAddress(canonical)]).toEqual([canonical, canonical]);
});

test.each(['ws://localhost', 'wss://a/db?token=x', 'wss://me@a/db', 'quic://a:1/db', 'wss://a:70000/db'])(
  '%s is refused',
  (text) => expect(() => endpointAddress(text)).toThrow('InvalidArgument'),
);
