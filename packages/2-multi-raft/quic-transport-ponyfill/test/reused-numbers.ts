// A listener of the native library that is busy while one client leaves and another comes.
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { selectBackend } from '../src/native/select-backend.js';
import { makeCluster } from './certificates.js';

/** The first client leaves when the listener has greeted it. The second prints all that it gets. */
const CLIENTS = `
const [, library, port, marker] = process.argv;
const { setTimeout: delay } = require('node:timers/promises');
const dial = (onData) => {
  const client = require(library).connectQuic('127.0.0.1:' + port, { runtimeMode: 'portable', alpn: ['test'], rejectUnauthorized: false });
  return client.on('error', () => {}).on('stream', (stream) => stream.on('error', () => {}).on('data', onData));
};
const first = dial(async () => {
  await first.close();
  await delay(700);
  const show = (data) => (console.log(String(data)), process.exit());
  dial(show);
  await delay(300);
  require('node:fs').writeFileSync(marker, '');
  await delay(1000);
  dial(show);
});`;

/** Registers the test. */
export function reusedNumberTest(): void {
  test('what is written to a connection that has just ended does not reach the next client', async (context) => {
    context.skip(process.platform !== 'linux', 'the relay exists only on Linux');
    const { cert, key } = (await makeCluster()).server;
    const backend = await selectBackend('library', { clientCertificates: false });
    const limits = { idleTimeoutMs: 30_000, maxStreams: { bidirectional: 8, unidirectional: 8 }, maxSessions: 8 };
    const tls = { alpn: ['test'], cert, key, clientAuth: 'none', ca: undefined } as const;
    const listener = await backend.listen({ hostname: '127.0.0.1', port: 0, ...tls, ...limits });
    const folder = mkdtempSync(join(tmpdir(), 'flotilla-numbers-'));
    const marker = join(folder, 'second-has-dialled');
    const library = createRequire(import.meta.url).resolve('@currentspace/http3');
    const clients = spawn('node', ['-e', CLIENTS, library, String(listener.address.port), marker]);
    context.onTestFinished(async () => {
      clients.kill();
      rmSync(folder, { recursive: true });
      await listener.close();
    });

    const first = (await listener.accept())!;
    const [greeting, reply] = [await first.openBidirectional(), await first.openBidirectional()];
    await greeting.write(Buffer.from('hello'), false);
    for (const until = Date.now() + 30_000; !existsSync(marker) && Date.now() < until;) sleep(10);
    await reply.write(Buffer.from('for the first'), false);
    sleep(200);
    const greetNext = async (): Promise<void> => {
      const next = await listener.accept();
      await (await next?.openBidirectional())?.write(Buffer.from('for the second'), false);
    };
    greetNext().catch(() => undefined);
    expect(await text(clients.stdout)).toBe('for the second\n');
  });
}

function sleep(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
