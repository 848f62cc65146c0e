// A real member with state machines over bytes and automatic backups in a folder, which is lost and restored.
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { freePort, temporaryFolder } from '@flotilla/fleet';
import { expect, onTestFinished, test } from 'vitest';
import { type Command, replicate, restore, serve, type StateMachine } from '../src/index.js';

const PIN = 'ab'.repeat(32);
const encryptionKey = 'k'.repeat(32);
const NOTHING = new Uint8Array(0);

/** Remembers the index of each command, and answers with all of them. */
class Indexes implements StateMachine {
  #all: number[] = [];

  apply(commands: readonly Command[]) {
    return commands.map(({ index }) => Buffer.from(String(this.#all.push(index))));
  }

  query() {
    return Buffer.from(JSON.stringify(this.#all));
  }

  snapshot() {
    const saved = this.query();
    return {
      async *read() {
        yield saved;
      },
      release() {},
    };
  }

  async restore(chunks: AsyncIterable<Uint8Array>) {
    this.#all = JSON.parse(await text(chunks)) as number[];
  }
}

async function scene() {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const [listen, from] = [`ws://127.0.0.1:${await freePort()}`, join(path, 'backups')];
  const optionsFor = (name: string) => ({ folder: join(path, name), listen, numGroups: 2 });
  async function start(name: string) {
    const backups = { to: from, encryptionKey };
    const member = stack.use(await replicate({ ...optionsFor(name), machine: () => new Indexes(), backups }));
    const indexes = async () => JSON.parse(Buffer.from(await member.query('key', NOTHING)).toString()) as number[];
    return { member, indexes, admin: (await member.client()).admin };
  }
  const restoreInto = (name: string, more: object = {}) =>
    restore({ from, encryptionKey, folder: join(path, name), ...more });
  return { path, from, optionsFor, start, restoreInto };
}

test('a restore to a time keeps idempotency keys and later revocations, and its log and its backups go on', async () => {
  const { from, start, restoreInto } = await scene();
  const lost = await start('lost');
  for (let count = 0; count < 5; count++) await lost.member.call('key', NOTHING, { idempotencyKey: `${count}` });
  const [before, { time, cluster }] = [await lost.indexes(), await lost.admin.backupNow()];
  await lost.member.call('key', NOTHING);
  await lost.admin.certificates.revoke(PIN);
  await lost.admin.backupNow();
  await lost.member.stop();

  const { clusterId } = await restoreInto('copy', { at: time });
  const copy = await start('copy');
  expect((await copy.admin.certificates.list()).revoked).toEqual([PIN]);
  await copy.member.call('key', NOTHING, { idempotencyKey: '4' });
  await copy.member.call('key', NOTHING);
  const after = await copy.indexes();
  expect(after.slice(0, -1)).toEqual(before);
  expect(after.at(-1)).toBeGreaterThan(Math.max(...before));
  expect(await copy.admin.backupNow()).toMatchObject({ cluster: clusterId });
  expect(readdirSync(join(from, clusterId))).toContain(`restored-from-${cluster}`);
});

test('a folder that was restored from one kind of cluster is refused by the other kind', async () => {
  const { path, optionsFor, start, restoreInto } = await scene();
  const lost = await start('lost');
  await lost.admin.backupNow();
  await lost.member.stop();
  await restoreInto('machines');
  const refusal = { code: 'InvalidConfig', details: { key: 'folder' } };
  await expect(serve(optionsFor('machines'))).rejects.toMatchObject(refusal);

  const from = join(path, 'backups of keys');
  {
    await using server = await serve({ ...optionsFor('store'), backups: { to: from, encryptionKey } });
    await (await server.client()).admin.backupNow();
  }
  await restoreInto('keys', { from });
  await expect(start('keys')).rejects.toMatchObject(refusal);
});

test('a damaged point leaves nothing behind', async () => {
  const { path, from, start, restoreInto } = await scene();
  const lost = await start('lost');
  await lost.admin.backupNow();
  await lost.member.stop();
  for (const name of readdirSync(from, { recursive: true, encoding: 'utf8' }))
    if (name.endsWith('.pack')) writeFileSync(join(from, name), new Uint8Array(1_000));
  await expect(restoreInto('copy')).rejects.toMatchObject({ code: 'StorageCorrupt' });
  expect(existsSync(join(path, 'copy'))).toBe(false);
});
