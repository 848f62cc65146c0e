import { expect, test } from 'vitest';
import { connect, listen } from '../src/index.js';

const REFUSAL = { code: 'InvalidArgument', message: expect.stringContaining('tls.ca') as string };

test.each([undefined, ''])('a tls.ca that is %j neither admits nor trusts anybody', async (value) => {
  const ca = value as string;
  await expect(listen({ hostname: '127.0.0.1', tls: { ca, cert: '', key: '' } })).rejects.toMatchObject(REFUSAL);
  expect(() => connect('quic://127.0.0.1:1', { tls: { ca } })).toThrow(expect.objectContaining(REFUSAL));
});
