import { expect, test } from 'vitest';
import { checkNoneUnset } from './unset-options.js';

const GUARDED = { tls: 'run without TLS' };

test.for([undefined, null, ''])('a guarded option that is %j is refused by its name', (tls) => {
  expect(() => checkNoneUnset({ tls }, GUARDED, 'server.')).toThrow(
    expect.objectContaining({ code: 'InvalidConfig', details: expect.objectContaining({ key: 'server.tls' }) }),
  );
});

test.for([undefined, {}, { tls: 'certs' }, { tls: 0 }, { tls: false }, { other: undefined }])(
  '%j passes',
  (options) => {
    expect(() => checkNoneUnset(options, GUARDED)).not.toThrow();
  },
);
