import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { earlyOptimisationFlags } from './early-optimisation.js';

test('the Node of this repository knows the flags that a server sets', () => {
  const flags = earlyOptimisationFlags(process.versions, []);
  expect(flags).not.toEqual([]);
  expect(() => execFileSync(process.execPath, [...flags, '--eval', '0'])).not.toThrow();
});

test("no flag is set on another runtime, or against the user's choice", () => {
  const onDeno = { node: '26.2.0', deno: '2.5.0' };
  expect(earlyOptimisationFlags({ node: '99.0.0' }, [])).toEqual([]);
  expect(earlyOptimisationFlags(onDeno, [])).toEqual([]);
  expect(earlyOptimisationFlags({ node: '26.2.0' }, ['--invocation_count_for_maglev=500'])).toEqual([]);
});
