import { expect, test } from 'vitest';
import { watchingOutsideReads } from './outside-reads.js';

const { crypto, performance } = globalThis as unknown as {
  crypto: { randomUUID(): string; getRandomValues(bytes: Uint8Array): Uint8Array };
  performance: { now(): number };
};

function readsOf(code: () => unknown): string[] {
  const reads: string[] = [];
  watchingOutsideReads(code, (source) => reads.push(source));
  return reads;
}

test.each<[string, () => unknown]>([
  ['Date.now()', () => Date.now()],
  ['new Date()', () => new Date()],
  ['Date()', () => Date()],
  ['Math.random()', () => Math.random()],
  ['performance.now()', () => performance.now()],
  ['crypto.randomUUID()', () => crypto.randomUUID()],
  ['crypto.getRandomValues()', () => crypto.getRandomValues(new Uint8Array(1))],
])('%s is reported', (source, code) => {
  expect(readsOf(code)).toEqual([source]);
});

test('dates of a given time work as usual', () => {
  const made = new Date(5);
  const code = (): void => {
    expect([made instanceof Date, new Date(5), Date.UTC(1970, 0, 1)]).toEqual([true, made, 0]);
  };
  expect(readsOf(code)).toEqual([]);
});

test('the globals are put back, also after a throw', () => {
  const globals = (): unknown[] => [
    Object.getOwnPropertyDescriptor(globalThis, 'Date'),
    ...[Math, performance, crypto].map((owner) => Object.getOwnPropertyDescriptors(owner)),
  ];
  const before = globals();
  expect(() => readsOf(() => JSON.parse('{'))).toThrow(SyntaxError);
  expect(globals()).toEqual(before);
});
