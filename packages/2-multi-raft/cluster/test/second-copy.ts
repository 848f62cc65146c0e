import { expect } from 'vitest';
import { KeyedSessionLayer } from '../src/host/session/keyed-session-layer.js';

/** The class as a second copy of this package has it, which an application may contain. */
export async function copyOfKeyedSessionLayer(): Promise<typeof KeyedSessionLayer> {
  // @ts-expect-error TypeScript does not resolve a path with a query.
  const copy = await import('../src/host/session/keyed-session-layer.js?copy');
  expect(copy.KeyedSessionLayer).not.toBe(KeyedSessionLayer);
  return copy.KeyedSessionLayer;
}
