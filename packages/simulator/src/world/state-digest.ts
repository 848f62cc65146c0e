import type { StateMachine } from '@flotilla/cluster';

const FNV_OFFSET = 0x811c_9dc5;
const FNV_PRIME = 0x0100_0193;

/**
 * Digests a snapshot of the current state, which is pinned synchronously. It uses FNV-1a, because a CRC is constant
 * over bytes that end in their own CRC.
 */
export async function stateDigest(machine: StateMachine): Promise<number> {
  const pinned = machine.snapshot();
  try {
    let digest = FNV_OFFSET;
    for await (const chunk of pinned.read()) {
      for (let at = 0; at < chunk.length; at++) digest = Math.imul(digest ^ (chunk[at] ?? 0), FNV_PRIME);
    }
    return digest >>> 0;
  } finally {
    pinned.release();
  }
}
