import { invalidConfig, unauthorized } from '@flotilla/errors/internal';
import { TestHandshake } from '@flotilla/transport/conformance';
import { expect, test } from 'vitest';
import type { CertifiedTransport, TlsFiles } from '../transports/web-socket.js';
import { RenewingTransport } from './renewing-transport.js';

const FILES: TlsFiles = { ca: 'ca', cert: 'cert', key: 'key' };

function refusedDial(refusal: Error, read = () => Promise.resolve(FILES)): Promise<unknown> {
  const inner: Partial<CertifiedTransport> = { dial: () => Promise.reject(refusal) };
  const transport = new RenewingTransport(inner as CertifiedTransport, { first: FILES, read });
  return transport.dial('wss://server', { handshake: new TestHandshake('dialler') });
}

test('a refused dial names what is wrong with the files, and awaits their renewal', async () => {
  const read = () => Promise.reject(invalidConfig('tlsCert', 'expired at noon'));
  await expect(refusedDial(unauthorized('HTTP status 403'), read)).rejects.toMatchObject({
    message: expect.stringMatching(/403.*expired at noon/),
    details: { awaits: 'certificate' },
  });
});

test('with valid files, only a server of an unknown authority is worth waiting for', async () => {
  const late = unauthorized('UNABLE_TO_VERIFY_LEAF_SIGNATURE');
  await expect(refusedDial(late)).rejects.toMatchObject({ details: { awaits: 'certificate' } });
  const final = unauthorized('this id is not allowed');
  await expect(refusedDial(final)).rejects.toBe(final);
});
