import { afterEach, expect, test, vi } from 'vitest';
import { checkUnknownOptions } from './unknown-options.js';

const KNOWN = { call: 'write', names: ['keyspace', 'timeoutMs', 'end'], refused: /^(ttlms|ifnew|overwrite)$/ };
const spyOnWarnings = () => vi.spyOn(console, 'warn').mockImplementation(() => undefined);

afterEach(() => void vi.restoreAllMocks());

test.each(['keySpace', 'key_space', 'keyspaces', 'keyspce', 'keysapce', 'keyspase', 'eyspace'])(
  'the misspelt option %s is refused with the right name',
  (name) => expect(() => checkUnknownOptions({ [name]: 1 }, KNOWN)).toThrow('Did you mean keyspace?'),
);

test.each([{ ttlMs: 5 }, { ttl_ms: 5 }, { ifNew: true }, { overwrite: false }])(
  'the unknown option %j is refused, because it would change the result',
  (options) =>
    expect(() => checkUnknownOptions(options, KNOWN)).toThrow(expect.objectContaining({ code: 'InvalidArgument' })),
);

test('any other unknown option causes exactly one warning', () => {
  const warn = spyOnWarnings();
  const options = { traceId: 'a', timeout: 5, env: 'test', ifNew: false, ttlMs: undefined, keyspace: 1 };
  for (let round = 0; round < 3; round++) checkUnknownOptions(options, KNOWN);
  expect(warn.mock.calls.flat()).toEqual([
    'flotilla: write does not take "traceId", and ignores it. It takes keyspace, timeoutMs, end',
    'flotilla: write does not take "timeout", and ignores it. Did you mean timeoutMs?',
    expect.stringContaining('"env"'),
    expect.stringContaining('"ifNew"'),
  ]);
});
