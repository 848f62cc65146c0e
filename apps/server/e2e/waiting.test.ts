import { execFileSync } from 'node:child_process';
import { mkdir, readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  freePorts,
  getIfUp,
  runtimesInUse,
  Server,
  type Settings,
  temporaryFolder,
  type TemporaryFolder,
  until,
} from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { openAuthority, renewCertificate } from '@flotilla/node/internal/issue';
import { Certificates } from './harness/certificates.js';

describe.each(runtimesInUse)('a server on %s waits at startup for', (runtime) => {
  let folder: TemporaryFolder;
  beforeAll(async () => {
    folder = await temporaryFolder();
  });
  afterAll(async () => {
    await folder?.[Symbol.asyncDispose]();
  });

  /** Starts a server that must wait, and checks that its log and /readyz give the reason. */
  const startWaiting = async (name: string, settings: Settings, reason: RegExp): Promise<Server> => {
    const server = new Server({
      folder: join(folder.path, name),
      ports: await freePorts(2),
      settings: { numGroups: 1, ...settings },
      runtime,
    });
    onTestFinished(async () => await server[Symbol.asyncDispose]());
    const running = server.start({ seeds: [server.listen] });
    const text = await running.until('the server says what it waits for', async () => {
      const answer = await getIfUp(`${server.http}/readyz`);
      return answer?.status === 503 && answer.text.includes('waiting') && answer.text;
    });
    expect(text).toMatch(reason);
    expect(await server.get('/livez')).toMatchObject({ status: 200, text: 'ok\n' });
    await server.logs('start.waiting');
    expect(running.stderr).toMatch(reason);
    return server;
  };

  test('an address that this computer does not have yet, until it is interrupted', async () => {
    // An address reserved for documentation (RFC 5737).
    const listen = ['ws://192.0.2.1:7101'];
    const server = await startWaiting(
      'address',
      { listen, allowPlain: true },
      /does not have the address 192\.0\.2\.1/,
    );
    expect(await readdir(server.folder), 'nothing was written').not.toContain('data');
    expect(await server.stop()).toMatchObject({ code: 0 });
  });

  test('a host name that does not resolve yet', async () => {
    const listen = ['ws://not-there-yet.invalid:7101'];
    const server = await startWaiting('name', { listen }, /not-there-yet\.invalid has no known address/);
    expect(await server.stop()).toMatchObject({ code: 0 });
  });

  test('a certificate that is not valid yet', async () => {
    const certificates = await Certificates.make(join(folder.path, 'tls'));
    const files = await certificates.node('late');
    const valid = await readFile(files.tlsCert, 'utf8');
    const [cert, key] = await Promise.all(
      ['ca.pem', 'ca.key'].map((file) => readFile(join(certificates.authority, file), 'utf8')),
    );
    const authority = await openAuthority(cert ?? '', key ?? '');
    const tomorrow = Date.now() + 86_400_000;
    await writeFile(files.tlsCert, await renewCertificate(authority, valid, { days: 1 }, tomorrow));
    const server = await startWaiting('clock', { ...files }, /is not valid before/);
    // The test cannot set the clock, so it installs a certificate that is already valid.
    await writeFile(`${files.tlsCert}.new`, valid);
    await rename(`${files.tlsCert}.new`, files.tlsCert);
    await server.ready();
    expect(await server.stop()).toMatchObject({ code: 0, stderr: expect.stringContaining('start.continues') });
  });

  test('a disk that is not mounted, then read-only, then full', async (context) => {
    const mount = join(folder.path, 'disk');
    await mkdir(mount);
    const mounted = (options: string): unknown =>
      execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', mount], { stdio: 'ignore' });
    try {
      mounted('ro');
      execFileSync('umount', [mount]);
    } catch {
      context.skip('this user may not mount a file system');
    }
    const server = await startWaiting('mount', { dataMount: mount, dataFolder: join(mount, 'data') }, /is not mounted/);
    expect(await readdir(mount), 'nothing was written in its place').toEqual([]);
    mounted('ro');
    try {
      const isWaitingFor = async (reason: RegExp): Promise<boolean> => reason.test((await server.get('/readyz')).text);
      await until('it waits for a disk that can be written', () => isWaitingFor(/waiting: .*(EROFS|read-only)/i));
      mounted('remount,rw,size=4k');
      await until('it waits for room', () => isWaitingFor(/waiting: StorageFull/));
      mounted('remount,size=256m');
      await server.ready();
      expect(await server.stop()).toMatchObject({ code: 0 });
    } finally {
      if (server.isRunning) await server.kill();
      execFileSync('umount', [mount]);
    }
  });
});
