import { FlotillaError } from '@flotilla/errors';
import { storageError } from '@flotilla/storage-node/internal';
import { expect, test } from 'vitest';
import { sendsChanges } from '../program.js';
import { reportError } from './report-error.js';

function reported(words: string, error: unknown): { code: number; text: string } {
  let text = '';
  const code = reportError(error, (part) => void (text += part), 'text', sendsChanges(words.split(' ')));
  return { code, text };
}

const closed = new FlotillaError('ConnectionClosed', { message: 'it hung up', details: { address: 'ws://a' } });
const systemError = (code: string) => Object.assign(new Error(code), { code, syscall: 'open' });

test.each(['kv put a b', 'members remove 1', 'split 1', 'machine restore b m'])(
  '"%s" may have been applied',
  (words) => {
    expect(reported(words, closed)).toEqual({ code: 5, text: expect.stringContaining('may or may not') });
  },
);

test.each(['kv get a', 'members list', 'status', 'backup file'])('"%s" applies nothing', (words) => {
  expect(reported(words, closed)).toEqual({ code: 4, text: 'flotilla: ConnectionClosed: it hung up\n' });
});

test.each([
  ['ENOENT', 'Check the path'],
  ['EACCES', 'Give this user access'],
  ['EMFILE', 'ulimit -n'],
  ['EIO', 'Check the disk'],
])('the advice for %s is "%s"', (code, advice) => {
  expect(reported('backup a', storageError('open', 'a', systemError(code))).text).toContain(advice);
});

test('a bug is printed with a stack trace, and a system error without', () => {
  expect(reported('cert show a', systemError('ENOENT')).text).toBe('flotilla: ENOENT\n');
  expect(reported('cert show a', new TypeError('a bug')).text).toMatch(/\n {4}at /);
});

test.each(['text', 'json'] as const)('a token among the arguments is not shown in %s', (form) => {
  let written = '';
  reportError(new Error("unknown option '--token=eyJhbGci.eyJzdWIi.c2ln-_'"), (text) => (written += text), form);
  expect(written).toContain("'--token=<token>'");
  expect(written).not.toContain('eyJ');
});
