import { TestHandshake } from '@flotilla/transport/conformance';
import { quicTransport } from '@flotilla/transport-quic/browser';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import { manualRuntime } from '../../../1-basics/runtime/test/real-io.js';
import { BEYOND_ANY_TEST_MS } from '../../quic-transport-ponyfill/test/patient-limits.js';
import { quicAddress } from '../src/address.js';
import { connectSession } from '../src/dial.js';
import { checkedOptions } from '../src/options.js';
import { quicTransport as nodeTransport } from '../src/quic-transport.js';
import { makeCluster } from './certificates.js';
import { patientOptions } from './patient-options.js';

test('the browser bundle imports neither Node modules nor the native library', async () => {
  const result = await build({
    stdin: { contents: "export * from '@flotilla/transport-quic';", resolveDir: import.meta.dirname },
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'browser',
    conditions: ['@flotilla/source'],
    metafile: true,
  });
  const inputs = Object.keys(result.metafile.inputs);
  expect(inputs.some((path) => path.endsWith('src/browser.ts'))).toBe(true);
  expect(inputs.filter((path) => path.includes('@currentspace') || path.startsWith('node:'))).toEqual([]);
  // The default runtime asks `process?.getBuiltinModule` for its memory, which no bundler resolves.
  expect(result.outputFiles[0]?.text).not.toMatch(/(?<!getBuiltinModule\?\.\()["']node:|@currentspace/);
});

test('the browser entry point only dials wt:, cannot listen and accepts no certificates', async () => {
  const tls = { ca: 'a', cert: 'c', key: 'k' };
  expect(() => quicTransport(patientOptions({ tls }))).toThrow(expect.objectContaining({ code: 'InvalidConfig' }));
  await using transport = quicTransport(patientOptions());
  const handshake = new TestHandshake('page');
  expect(transport.schemes).toEqual(['wt:']);
  const refusals = [
    transport.dial('quic://127.0.0.1:1', { handshake }),
    transport.listen('wt://127.0.0.1:0', { handshake, accept: () => {} }),
  ];
  for (const refusal of refusals) await expect(refusal).rejects.toMatchObject({ code: 'InvalidConfig' });
});

test('waiting for certificate hashes counts towards the dial timeout', async () => {
  const runtime = manualRuntime();
  await using transport = quicTransport({
    runtime,
    limits: { handshakeTimeoutMs: 50 },
    serverCertificateHashes: () => new Promise(() => {}),
  });
  const dial = transport.dial('wt://127.0.0.1:1', { handshake: new TestHandshake('page') });
  await Promise.all([expect(dial).rejects.toMatchObject({ code: 'Timeout' }), runtime.advance(50)]);
});

test('certificate hashes must be SHA-256', async () => {
  await using transport = quicTransport(
    patientOptions({
      serverCertificateHashes: async () => [new Uint8Array(20)],
    }),
  );
  await expect(transport.dial('wt://127.0.0.1:1', { handshake: new TestHandshake('page') })).rejects.toMatchObject({
    code: 'InvalidConfig',
    details: { key: 'serverCertificateHashes' },
  });
});

test.each([
  ['is said to be unseen where the platform shows none, as in pages', undefined, true],
  ['is said to be none where the platform would show it', () => undefined, undefined],
])('the certificate of a dialled listener %s', async (_, identity, tlsUnseen) => {
  const { tls } = await makeCluster();
  await using listening = nodeTransport(patientOptions({ tls }));
  const { address } = await listening.listen('wt://127.0.0.1:0', {
    handshake: new TestHandshake('listener'),
    accept: () => {},
  });
  const socket = await connectSession(
    quicAddress(address),
    {
      checked: checkedOptions(patientOptions()),
      tls: { ca: String(tls.ca), serverName: 'node.flotilla' },
      identity,
      probePort: undefined,
      timeoutMs: BEYOND_ANY_TEST_MS,
    },
    new AbortController().signal,
  );
  expect(socket.remote.tls).toBeUndefined();
  expect(socket.remote.tlsUnseen).toBe(tlsUnseen);
  socket.destroy(new Error('seen'));
});

test('a dial with an aborted signal opens no connection', async () => {
  const reached = connectSession(
    quicAddress('wt://127.0.0.1:1'),
    {
      checked: checkedOptions(patientOptions()),
      tls: undefined,
      identity: undefined,
      probePort: undefined,
      timeoutMs: BEYOND_ANY_TEST_MS,
    },
    AbortSignal.abort(new Error('no longer wanted')),
  );
  await expect(reached).rejects.toMatchObject({ code: 'Aborted' });
});
