import { listen } from '@flotilla/quic-transport-ponyfill';
import { TestHandshake } from '@flotilla/transport/conformance';
import { quicTransport } from '@flotilla/transport-quic';
import { expect, onTestFinished, test, vi } from 'vitest';
import { until } from '../../../1-basics/runtime/test/real-io.js';
import { PATIENT } from '../../quic-transport-ponyfill/test/patient-limits.js';
import { ALPN } from '../src/address.js';
import { makeCluster } from './certificates.js';
import { patientOptions } from './patient-options.js';

const { tls } = await makeCluster();

test('a dialler believes a wrong signature only the third time', async () => {
  const onRefused = vi.fn();
  // It does not see the dialler's certificate, and so signs something else than the dialler expects.
  await using listener = await listen({
    ...PATIENT,
    hostname: '127.0.0.1',
    alpn: ALPN,
    tls: { ...tls, clientAuth: 'none' },
    onRefused,
  });
  await using transport = quicTransport(patientOptions({ tls }));
  const dial = transport.dial(`quic://127.0.0.1:${listener.address.port}`, { handshake: new TestHandshake('dialler') });
  await expect(dial).rejects.toMatchObject({ code: 'Unauthorized' });
  // A session of the listener may have become ready before the dialler refused it.
  const sessions: unknown[] = [];
  const accepting = (async () => {
    for await (const session of listener) sessions.push(session.closed.catch(() => undefined));
  })();
  await until(() => onRefused.mock.calls.length + sessions.length >= 3);
  expect(onRefused.mock.calls.length + sessions.length).toBe(3);
  await Promise.all([listener.close(), accepting]);
});

test.for([
  ['wt', 'darwin', 1],
  ['quic', 'darwin', 0],
  ['wt', 'linux', 0],
] as const)('a listener for %s: on %s gives %i warnings', async ([scheme, platform, warnings], { skip }) => {
  skip(process.platform !== 'linux', 'the relay exists only on Linux');
  const warn = vi.fn();
  await using transport = quicTransport(patientOptions({ tls, warn }));
  const listening = { handshake: new TestHandshake('listener'), accept: () => undefined };
  // The library chooses its binary by the platform.
  await transport.listen('quic://127.0.0.1:0', listening);
  Object.defineProperty(process, 'platform', { value: platform });
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: 'linux' }));
  await transport.listen(`${scheme}://127.0.0.1:0`, listening);
  expect(warn).toHaveBeenCalledTimes(warnings);
});

test('a listener for wt: that may misdeliver does not start beyond loopback', async ({ skip }) => {
  skip(process.platform !== 'linux', 'the relay exists only on Linux');
  await using transport = quicTransport(patientOptions({ tls }));
  const listening = { handshake: new TestHandshake('listener'), accept: () => undefined };
  await transport.listen('wt://0.0.0.0:0', listening);
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: 'linux' }));
  await expect(transport.listen('wt://0.0.0.0:0', listening)).rejects.toMatchObject({ code: 'InvalidConfig' });
  await transport.listen('quic://0.0.0.0:0', listening);
});
