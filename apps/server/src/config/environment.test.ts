import type { DenoPermission } from '@flotilla/node/internal';
import { expect, test } from 'vitest';
import { visibleEnvironment } from './environment.js';

type State = 'granted' | 'prompt' | 'denied';

/** A fake Deno with a permission state per variable; `listing` is the state for all of them. */
function denoWith(
  listing: State,
  ofVariable: (variable: string) => State,
): { permission(needed: DenoPermission): State } {
  return {
    permission: (needed) =>
      needed.name === 'env' && needed.variable !== undefined ? ofVariable(needed.variable) : listing,
  };
}

function notCapable(): Error {
  return Object.assign(new Error('Requires env access'), { name: 'NotCapable' });
}

/** Variables that can be read by name but not listed, as on Deno. */
function unlistable(variables: Record<string, string>): Record<string, string | undefined> {
  return new Proxy(variables, {
    ownKeys: () => {
      throw notCapable();
    },
  });
}

test('on Node, all variables are visible', () => {
  const all = { FLOTILLA_LISTEN: 'a', PATH: 'b' };
  expect(visibleEnvironment(all, ['FLOTILLA_LISTEN'], undefined)).toBe(all);
});

test('with --allow-env=FLOTILLA_* --ignore-env, the allowed variables are listed', () => {
  // Deno itself leaves the hidden ones out.
  const all = { FLOTILLA_LISTEN: 'a', FLOTILLA_LISTN: 'b' };
  const deno = denoWith('denied', () => 'granted');
  expect(visibleEnvironment(all, ['FLOTILLA_LISTEN'], deno)).toEqual(all);
});

test('with only --allow-env=FLOTILLA_*, known variables are read by name without a prompt', () => {
  const all = unlistable({ FLOTILLA_LISTEN: 'a', PATH: 'b' });
  const deno = denoWith('prompt', (variable) => (variable.startsWith('FLOTILLA_') ? 'granted' : 'prompt'));
  expect(visibleEnvironment(all, ['FLOTILLA_LISTEN'], deno)).toEqual({ FLOTILLA_LISTEN: 'a' });
});

test('denied variables are not read', () => {
  const deno = denoWith('denied', () => 'denied');
  expect(visibleEnvironment(unlistable({ FLOTILLA_LISTEN: 'a' }), ['FLOTILLA_LISTEN'], deno)).toEqual({});
});

test('without any env permission, reading fails instead of missing a setting', () => {
  const deno = denoWith('prompt', () => 'prompt');
  expect(() => visibleEnvironment(unlistable({}), ['FLOTILLA_LISTEN'], deno)).toThrow(
    expect.objectContaining({ code: 'InvalidConfig', message: expect.stringContaining('--allow-env=FLOTILLA_*') }),
  );
});
