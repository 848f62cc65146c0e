import { type ErrorCode, FlotillaError } from '@flotilla/errors';
import { Role } from '@flotilla/raft-core';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import type { ProposalSink } from '../../host/group/completion-sink.js';
import { ReconcileLoop } from '../control/reconcile-loop.js';
import { EMPTY_METADATA } from '../metadata/metadata-state.js';
import { MetadataLeadership } from './metadata-leadership.js';

/** Counts the proposals of a new leader of group 0 in one second, if each fails with `refusal`. */
async function proposalsRefusedWith(refusal: FlotillaError<ErrorCode>): Promise<number> {
  const world = new VirtualWorld();
  const loop = new ReconcileLoop(world.createRuntime());
  const stopping = new AbortController().signal;
  let proposals = 0;
  const leadership = new MetadataLeadership({
    nodeId: 1,
    stopping,
    groups: {
      submit: (_group: number, _command: Uint8Array, sink: ProposalSink, slot: number) => {
        proposals++;
        sink.failed(slot, refusal);
      },
    },
    applied: () => EMPTY_METADATA,
    founding: undefined,
    wake: () => loop.wake(),
    onEvent: () => undefined,
  });
  loop.run([(pass) => leadership.reconcile(pass)], stopping);
  leadership.leaderChanged({ group: 0, leader: 1, term: 3, role: Role.Leader });
  await world.advance(1_000);
  return proposals;
}

const refusal = (code: 'Shutdown' | 'ProposalDropped'): FlotillaError<ErrorCode> =>
  code === 'Shutdown'
    ? new FlotillaError('Shutdown', { message: 'the node stops', details: {} })
    : new FlotillaError('ProposalDropped', { message: 'busy', details: { group: 0, reason: 'busy' } });

test('a dropped epoch bump is retried', async () => {
  expect(await proposalsRefusedWith(refusal('ProposalDropped'))).toBeGreaterThan(10);
});

test('an epoch bump is not retried after a shutdown', async () => {
  expect(await proposalsRefusedWith(refusal('Shutdown'))).toBe(1);
});
