import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { freePort, getIfUp, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { replicateSqlite } from '../src/index.js';
import { SCHEMA, useCursors } from './cursor-cases.js';

const workerd = createRequire(import.meta.url)('workerd');

const WORKER = `import { DurableObject } from 'cloudflare:workers';
export class Artists extends DurableObject {
  use() {
    this.ctx.storage.sql.exec(${JSON.stringify(SCHEMA)});
    return JSON.stringify((${useCursors.toString()})(this.ctx.storage.sql));
  }
}
export default { fetch: async (_, { ARTISTS }) => new Response(await ARTISTS.get(ARTISTS.newUniqueId()).use()) };`;

const configOf = (address: string): string => `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [(name = "main", worker = .main), (name = "data", disk = (path = ".", writable = true)), (name = "internet", network = (allow = []))],
  sockets = [(name = "http", address = "${address}", http = (), service = "main")]);
const main :Workerd.Worker = (
  modules = [(name = "worker.js", esModule = embed "worker.js")], compatibilityDate = "${workerd.compatibilityDate}",
  bindings = [(name = "ARTISTS", durableObjectNamespace = "Artists")],
  durableObjectNamespaces = [(className = "Artists", uniqueKey = "artists", enableSql = true)],
  durableObjectStorage = (localDisk = "data"));`;

test('db.sql of a tenant gives the same results as ctx.storage.sql of a Durable Object', async () => {
  await using folder = await temporaryFolder();
  const address = `127.0.0.1:${await freePort()}`;
  writeFileSync(join(folder.path, 'worker.js'), WORKER);
  writeFileSync(join(folder.path, 'config.capnp'), configOf(address));
  await using server = new Subprocess(workerd.default, ['serve', 'config.capnp'], { cwd: folder.path });
  const { text } = await server.until('workerd answers', () => getIfUp(`http://${address}/`));
  await using member = await replicateSqlite({
    migrations: [SCHEMA],
    commands: {
      use: (db) => JSON.stringify(useCursors(db.sql)),
      count: (db) => db.sql.exec('SELECT 1').rowsRead,
      readDate: (db) => db.sql.exec('SELECT ? AS at', new Date() as never).one(),
      readLaterDate: (db) => db.sql.exec('SELECT ?, ? AS at', 1, new Date() as never).one(),
      readObject: (db) => db.sql.exec('SELECT ?, ?', {}, 'second').one(),
      readNamed: (db) => db.sql.exec('SELECT :a AS a, ? AS b', { a: 1 }, 2).one(),
      readAfterDrop(db) {
        const cursor = db.sql.exec('SELECT * FROM artists');
        db.sql.exec('ALTER TABLE artists DROP COLUMN name');
        return cursor.toArray()[0];
      },
    },
    queries: { size: (db) => db.sql.databaseSize },
    numGroups: 1,
    folder: join(folder.path, 'member'),
    listen: `ws://127.0.0.1:${await freePort()}`,
  });
  expect(text, server.output).toMatch(/^\{/);
  expect(JSON.parse(await member.of('a').use())).toEqual(JSON.parse(text));
  expect(await member.of('a').size()).toBeGreaterThan(100_000);
  expect(await member.of('b').readAfterDrop()).toEqual({ id: 1, name: 'Alice' });
  expect(await member.of('b').readNamed()).toEqual({ a: 1, b: 2 });
  for (const refused of ['count', 'readDate', 'readLaterDate', 'readObject'] as const)
    await expect(member.of('a')[refused]()).rejects.toMatchObject({ code: 'InvalidArgument' });
});
