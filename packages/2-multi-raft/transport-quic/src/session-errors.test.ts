import { QuicError } from '@flotilla/quic-transport-ponyfill';
import { expect, test } from 'vitest';
import { dialError, sessionError } from './session-errors.js';

const url = 'quic://10.0.0.1:7101';

test.each(['NativeLibraryMissing', 'Unsupported'] as const)(
  '%s is Unreachable for a dialler and InvalidConfig for a listener',
  (code) => {
    const error = new QuicError(code, 'npm install it');
    expect(dialError(url, error)).toMatchObject({
      code: 'Unreachable',
      outcome: 'definite',
      message: expect.stringContaining('npm install it'),
    });
    expect(sessionError(url, error)).toMatchObject({ code: 'InvalidConfig' });
  },
);

test('other errors of a dial are mapped like those of a session', () => {
  const error = new QuicError('ClientCertificateRefused', 'issuer unknown');
  expect(dialError(url, error)).toEqual(sessionError(url, error));
  expect(dialError(url, error)).toMatchObject({ code: 'Unauthorized' });
});

test.each(['SessionClosed', 'IdleTimeout', 'ConnectionLost'] as const)(
  '%s is ConnectionClosed for a session and Unreachable for a dial',
  (code) => {
    const error = new QuicError(code, 'the other side went away');
    expect(dialError(url, error)).toMatchObject({
      code: 'Unreachable',
      outcome: 'definite',
      details: { address: url },
    });
    expect(sessionError(url, error)).toMatchObject({ code: 'ConnectionClosed' });
  },
);

test('a permission that Deno lacks is named, and is not an unreachable node', () => {
  const cause = Object.assign(new Error('run again with the --allow-net flag'), { name: 'NotCapable' });
  for (const error of [cause, new QuicError('ConnectFailed', cause.message, { cause })]) {
    expect(dialError(url, error)).toMatchObject({
      code: 'InvalidConfig',
      details: { key: 'permissions' },
      message: expect.stringContaining('--allow-net'),
    });
  }
});
