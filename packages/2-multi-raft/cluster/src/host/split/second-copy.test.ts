import { utf8Encode } from '@flotilla/bytes/internal';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { copyOfKeyedSessionLayer } from '../../../test/second-copy.js';
import { RecordingMachine } from '../../../test/world/recording-machine.js';
import { KeyedSessionLayer } from '../session/keyed-session-layer.js';
import { canFork } from './group-splits.js';
import { encodeSplitCommand } from './split-command.js';

test('a parent from a second copy of the package forks, and a child of this copy restores its state', async () => {
  const parent = new (await copyOfKeyedSessionLayer())(new RecordingMachine());
  expect(canFork(parent)).toBe(true);
  const session = { clientId: new Uint8Array(16), vshard: 1 };
  const log = [
    encodeSessionEnvelope({ kind: 'register', ...session, ttlMs: 1_000 }),
    encodeSessionEnvelope({ kind: 'command', ...session, sequence: 1, acknowledged: 0, command: utf8Encode('1') }),
    encodeSplitCommand({ kind: 'fork', split: { child: 2, vshards: [1] } }),
  ];
  parent.apply(log.map((data, at) => ({ index: at + 1, term: 1, data })));

  const inner = new RecordingMachine();
  const child = new KeyedSessionLayer(inner);
  const state = parent.heldFork!.pin();
  expect(state.handOver?.(child)).toBe(false);
  await child.restore(state.read());
  expect([parent.sessions.size, child.sessions.size, inner.texts]).toEqual([0, 1, ['1']]);
});
