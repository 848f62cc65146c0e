// A real server with automatic backups in a folder, which is lost and restored.
import { join } from 'node:path';
import { freePorts, temporaryFolder, until } from '@flotilla/fleet';
import { expect, onTestFinished, test } from 'vitest';
import { connect, createTokenKey, type LogRecord, restore, serve, signToken } from '../src/index.js';

const PIN = 'ab'.repeat(32);

async function scene() {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const [listen = '', listenPages = ''] = (await freePorts(2)).map((port) => `ws://127.0.0.1:${port}`);
  const from = join(path, 'backups');
  const points: string[] = [];
  const note = ({ event, time }: LogRecord): void => {
    if (event === 'backup.stored') points.push(time as string);
  };
  const logger = { debug: note, info: note, warn: note, error: note };
  const start = async (name: string, more: object = {}) => {
    const server = stack.use(
      await serve({ folder: join(path, name), listen, listenPages, numGroups: 1, logger, ...more }),
    );
    return { server, db: await server.client() };
  };
  // No point is due during the test, so each one after the first is for a change of access.
  const { server, db } = await start('lost', { backups: { to: from, everyMs: 86_400_000, unencrypted: true } });
  await until('the first point', () => points.length > 0);
  const stored = async (change: () => Promise<void>): Promise<void> => {
    const count = points.length;
    await change();
    await until('a point for the change', () => points.length > count);
  };
  const { privateKey, publicKey } = await createTokenKey();
  await db.put('team/plan', 'first');
  await stored(() => db.admin.tokens.addKey(publicKey));
  const sign = () => signToken(privateKey, { subject: 'ada', grants: [{ prefix: 'team/', allow: ['read'] }] });
  const visit = async (token: string | (() => Promise<string>)) => stack.use(await connect(listenPages, { token }));
  const restored = async (options: object) => {
    await server.stop();
    await restore({ from, folder: join(path, 'restored'), replacesCluster: true, ...options });
    return (await start('restored')).db;
  };
  return { db, points, stored, sign, visit, restored, keyId: publicKey.kid };
}

test('a restore of an old point brings back no key or certificate that was taken away later', async () => {
  const { db, points, stored, restored, keyId } = await scene();
  const at = points.at(-1);
  await db.put('team/plan', 'second');
  await stored(() => db.admin.tokens.removeKey(keyId));
  await stored(() => db.admin.certificates.revoke(PIN));
  const copy = await restored({ at });
  expect((await copy.get('team/plan'))?.text()).toBe('first');
  expect((await copy.admin.tokens.list()).keys).toEqual([]);
  expect((await copy.admin.certificates.list()).revoked).toEqual([PIN]);
});

test('a restore ends all earlier tokens, and a page with a token function goes on', async () => {
  const { sign, visit, restored } = await scene();
  const [token, page] = [await sign(), await visit(sign)];
  await page.get('team/plan');
  await restored({});
  await expect(visit(token)).rejects.toMatchObject({ code: 'Unauthorized' });
  expect((await page.get('team/plan'))?.text()).toBe('first');
});

test('with keepTokens, an earlier token still works', async () => {
  const { sign, visit, restored } = await scene();
  const token = await sign();
  await restored({ keepTokens: true });
  expect((await (await visit(token)).get('team/plan'))?.text()).toBe('first');
});
