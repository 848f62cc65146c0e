import { expect, test } from 'vitest';
import { manualRuntime, turns, until } from '../../../1-basics/runtime/test/real-io.js';
import { portProbe } from '../src/port-probe.js';
import { silentPort } from './raw-peers.js';

const runtime = manualRuntime();
const probe = portProbe(runtime);

test('a closed port is reported at once, and an open one never', async () => {
  const open = await silentPort();
  const shut = await silentPort();
  await shut.close();
  const told: string[] = [];
  const ends = new AbortController();
  probe('127.0.0.1', Number(new URL(open.address).port), ends.signal, () => told.push('open'));
  await new Promise<void>((resolve) => {
    probe('127.0.0.1', Number(new URL(shut.address).port), ends.signal, () => {
      told.push('shut');
      resolve();
    });
  });
  expect(told).toEqual(['shut']);
  ends.abort();
  await open.close();
});

test('a port that closes during the probe is reported, and an aborted probe sends nothing', async () => {
  const port = await silentPort();
  const { hostname, port: number } = new URL(port.address);
  const ends = new AbortController();
  const gone = new Promise<void>((resolve) => probe(hostname, Number(number), ends.signal, resolve));
  probe(hostname, Number(number), AbortSignal.abort(), () => expect.fail('asked after all'));
  await until(() => runtime.pendingTimers() > 0);
  await port.close();
  await runtime.advance(300);
  await gone;
  ends.abort();
});

test('a host name is not probed', () => {
  probe('localhost', 1, new AbortController().signal, () => expect.fail('asked after all'));
});

test.each(['255.255.255.255', 'fe80::1'])('the probe of %s, which has no route, reports nothing', async (address) => {
  const ends = new AbortController();
  probe(address, 1, ends.signal, () => expect.fail('found out'));
  // The system refuses in the next tick; what is thrown there would end the process, and fails this test.
  await turns();
  ends.abort();
});
