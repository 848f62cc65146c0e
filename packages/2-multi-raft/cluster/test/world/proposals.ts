import { utf8Encode } from '@flotilla/bytes/internal';
import type { ConfChangeType } from '@flotilla/raft-core';
import type { RaftWorld, RaftWorldNode } from './raft-world.js';

const NO_BYTES = new Uint8Array(0);

export function change(type: ConfChangeType, nodeId: number) {
  return { kind: 'v1', type, nodeId, context: NO_BYTES } as const;
}

export async function proposeAll(
  world: RaftWorld,
  node: RaftWorldNode,
  group: number,
  texts: readonly string[],
): Promise<void> {
  await world.settle(Promise.all(texts.map((text) => node.groups.proposeToGroup(group, utf8Encode(text)))));
}

export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}${at}`);
}
