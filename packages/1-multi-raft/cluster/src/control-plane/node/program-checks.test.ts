import { invalidConfig } from '@flotilla/errors/internal';
import type { NodeInfo } from '@flotilla/routing';
import { expect, test } from 'vitest';
import { ProgramChecks } from './program-checks.js';

/** A program that needs level 9, beside these members. */
function scene(members: readonly number[]) {
  const levels = new Map<number, number>();
  const failures: string[] = [];
  const checks = new ProgramChecks({
    needs: {
      beforeDataGroup: () => undefined,
      checkMemberLevel(level) {
        if (level < 9) throw invalidConfig('machines', 'needs level 9');
      },
    },
    peers: { all: () => members.map((id) => ({ id }) as NodeInfo), understoodLevelOf: (id) => levels.get(id) },
    failed: ({ code }) => void failures.push(code),
  });
  const connect = (node: number, level: number): void => {
    levels.set(node, level);
    checks.peerConnected(node);
  };
  return { checks, connect, failures };
}

test('an old member that is connected keeps a data group closed', () => {
  const { checks, connect } = scene([1]);
  connect(1, 8);
  expect(() => checks.beforeDataGroup(false)).toThrow(expect.objectContaining({ code: 'InvalidConfig' }));
});

test('an old member that connects after a data group has opened stops the node', () => {
  const { checks, connect, failures } = scene([1, 2]);
  checks.beforeDataGroup(false);
  connect(1, 9);
  expect(failures).toEqual([]);
  connect(2, 8);
  expect(failures).toEqual(['InvalidConfig']);
});

test('an old node that joins later does not stop a node that was there first', () => {
  const { checks, connect, failures } = scene([]);
  checks.beforeDataGroup(false);
  connect(2, 8);
  expect(failures).toEqual([]);
});
