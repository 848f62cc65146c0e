import { FlotillaError } from '@flotilla/errors';
import { type Hello, WIRE_VERSIONS } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { askSeed, isOtherLoopbackName } from './seed-survey.js';

const OWN = 'aa'.repeat(8);

const hello = (nodeId: number, clusterId: string | undefined, incarnation = 'bb'.repeat(8)): Hello => ({
  role: 'peer',
  versions: WIRE_VERSIONS,
  clusterId,
  nodeId,
  incarnation,
  clusterEpoch: 0,
  hostEpoch: 1,
  addresses: [],
  capabilities: [],
});

const foreign = new FlotillaError('Unauthorized', { message: 'your certificate', details: { reason: 'expired' } });
const newer = new FlotillaError('IncompatibleVersion', { message: 'newer', details: { ours: '1', theirs: '2' } });
const absent = new FlotillaError('Unreachable', { message: 'nobody', details: { address: 'mem://x' } });
const starting = new FlotillaError('NotReady', { message: 'starting', details: { reason: 'starting' } });

test('each seed is classified by its hello, or by the connection error', async () => {
  const answers = new Map<string, Hello | FlotillaError>([
    ['self', hello(0, undefined, OWN)],
    ['free', hello(0, undefined)],
    ['founding', hello(0, 'cd'.repeat(16))],
    ['member', hello(3, 'cd'.repeat(16))],
    ['foreign', foreign],
    ['newer', newer],
    ['absent', absent],
    ['starting', starting],
  ]);
  const findings = [...answers].map(async ([seed, answer]) => {
    const dial = () => (answer instanceof FlotillaError ? Promise.reject(answer) : Promise.resolve(answer));
    return [seed, await askSeed(dial, OWN)];
  });
  expect(await Promise.all(findings)).toEqual([
    ['self', { kind: 'self' }],
    ['free', { kind: 'free', incarnation: 'bb'.repeat(8) }],
    ['founding', { kind: 'founding' }],
    ['member', { kind: 'member', incarnation: expect.any(String) }],
    ['foreign', { kind: 'refusing', error: foreign }],
    ['newer', { kind: 'refusing', error: newer }],
    ['absent', { kind: 'silent' }],
    ['starting', { kind: 'silent' }],
  ]);
});

test.each([
  ['ws://[::1]:7101', true],
  ['ws://localhost:7101', true],
  ['ws://127.0.0.2:7101', false],
  ['ws://[::1]:7102', false],
  ['wss://[::1]:7101', false],
  ['ws://10.0.0.1:7101', false],
])('the seed %s refers to a node that listens on ws://127.0.0.1:7101: %s', (seed, expected) => {
  expect(isOtherLoopbackName(seed, ['ws://127.0.0.1:7101'])).toBe(expected);
});
