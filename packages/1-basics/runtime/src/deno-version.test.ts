import { expect, test } from 'vitest';
import { requireSupportedDeno } from './deno-version.js';

const on = (deno: string) => () => requireSupportedDeno({ Deno: { version: { deno } } });

test.each(['1.46.3', '2.0.0', '2.7.14'])(
  'Deno %s is refused with the version needed and the version found',
  (version) => {
    expect(on(version)).toThrow(`needs Deno 2.8 or newer; this is Deno ${version}`);
  },
);

test.each(['2.8.0', '2.10.1+abcdef0', '3.0.0', ''])('a Deno with the version "%s" is accepted', (version) => {
  expect(on(version)).not.toThrow();
});
