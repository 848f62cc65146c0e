import { expect } from 'vitest';
import { SessionStateMachine } from '../src/host/session/session-state-machine.js';

/** The class as a second copy of this package has it, which an application may contain. */
export async function copyOfSessionStateMachine(): Promise<typeof SessionStateMachine> {
  // @ts-expect-error TypeScript does not resolve a path with a query.
  const copy = await import('../src/host/session/session-state-machine.js?copy');
  expect(copy.SessionStateMachine).not.toBe(SessionStateMachine);
  return copy.SessionStateMachine;
}
