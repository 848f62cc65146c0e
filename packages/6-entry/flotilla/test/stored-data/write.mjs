// Writes the stored data of one release. README.md says how to run it.
import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import {
  account,
  HOUR_MS,
  INSTANCES,
  Journal,
  MEMBERS,
  pairsOf,
  plain,
  SEEDS,
  shop,
  TENANTS,
} from './applications.mjs';

const { values, positionals } = parseArgs({ options: { only: { type: 'string' } }, allowPositionals: true });
const [levelText, libraryPath, commandPath, setName] = positionals;
const level = Number(levelText);
const PATIENT = { timeoutMs: 60_000 };
/** So few that each group has a snapshot, and entries after it. */
const SNAPSHOT_ENTRIES = 12;
const ROUNDS = Array.from({ length: 31 }, (_, at) => at + 1);

/** Each data set, and the first level that has it. */
const SETS = {
  keys: [1, writeKeys],
  group: [1, writeGroup],
  'multi-raft': [2, writeMultiRaft],
  machines: [3, writeMachines],
  single: [6, writeSingle],
  tenants: [8, writeTenants],
};

const load = (name) => import(join(libraryPath, `${name}.js`));
const command = (...words) =>
  promisify(execFile)(process.execPath, [commandPath, ...words, `--endpoints=${SEEDS.join()}`]);

async function untilLevel(client) {
  const hasLevel = ({ report }) => report?.clusterLevel === level;
  while (level > 1 && !(await client.admin.statuses()).every(hasLevel)) await sleep(200);
  // The third voter of each group comes later.
  await sleep(5_000);
}

async function writeKeys() {
  const { connect, createTokenKey } = await load('index');
  const servers = SEEDS.map((listen, at) => {
    const flags = [`--listen=${listen}`, `--seeds=${SEEDS.join()}`, `--data-folder=keys/${at + 1}`, '--num-groups=2'];
    flags.push(
      `--compaction-entries=${SNAPSHOT_ENTRIES}`,
      `--http=http://127.0.0.1:${7_594 + at}`,
      '--log-level=error',
    );
    return spawn(process.execPath, [commandPath, 'serve', ...flags], { stdio: 'inherit' });
  });
  try {
    await sleep(5_000);
    const client = await connect(SEEDS, { connectTimeoutMs: 60_000 });
    await untilLevel(client);
    const [orders, expected] = [level >= 3 ? client.keyspace('orders') : undefined, {}];
    for (const round of ROUNDS) {
      await client.put(`key/${round % 20}`, `größe ${round}`);
      await client.put(`key/bytes ${round}`, Uint8Array.of(0, 255, round));
      if (round % 4 === 0) await client.delete(`key/bytes ${round - 2}`);
      if (round === 9 && level >= 2) await client.admin.split(1, PATIENT);
      await orders?.add('key/count', round);
    }
    await client.put('key/large', 'large '.repeat(20_000));
    if (level >= 3) {
      await client.put('key/kept', 'a week', { ttlMs: 168 * HOUR_MS });
      await client.put('expires', 'an hour', { ttlMs: HOUR_MS });
      const { publicKey } = await createTokenKey();
      await client.admin.tokens.addKey(publicKey);
      Object.assign(expected, { tokenKey: publicKey.kid, orders: await pairsOf(orders) });
    }
    if (level >= 2) {
      const { id } = await client.lease({ key: 'leased', ttlMs: HOUR_MS });
      await client.put('leased', 'held', { lease: id });
      await command('backup', 'keys.backup');
    }
    return { ...expected, pairs: await pairsOf(client) };
  } finally {
    for (const server of servers) server.kill('SIGKILL');
  }
}

const snapshotting = {
  policy: { entriesMax: SNAPSHOT_ENTRIES, bytesMax: 2 ** 26, keepEntries: 4, keepBytes: 2 ** 20 },
};
const inGroup = (start, name, options) =>
  Promise.all([1, 2, 3].map((id) => start({ id, members: MEMBERS, folder: `${name}/${id}`, ...options() })));

async function writeGroup() {
  const { replicate } = await load('index');
  const members = await inGroup(replicate, 'group', () => ({ machine: new Journal(), snapshotting }));
  let result;
  for (const round of ROUNDS) ({ result } = await members[round % 3].propose(Buffer.from(`${round} `), PATIENT));
  return { text: Buffer.from(result).toString() };
}

async function writeMultiRaft() {
  const { MultiRaft, openNodeStorage, webSocketTransport } = await load('index');
  const members = new Map(SEEDS.map((address, at) => [at + 1, address]));
  const nodes = [];
  for (const id of members.keys()) {
    const place = { id, members, storage: await openNodeStorage({ folder: `multi-raft/${id}` }) };
    nodes.push(
      new MultiRaft({ ...place, transports: [webSocketTransport()], stateMachine: () => new Journal(), snapshotting }),
    );
  }
  await Promise.all(nodes.map((node) => node.start()));
  const founders = { 1: [1, 2, 3], 2: [1, 2], 3: [1, 2, 3], 4: [1, 2, 3] };
  for (const [group, voters] of Object.entries(founders))
    await Promise.all(voters.map((id) => nodes[id - 1].addGroup(Number(group), voters)));
  const texts = {};
  const propose = async (group, rounds) => {
    for (const round of rounds) {
      const { result } = await nodes[round % 2].propose(group, Buffer.from(`${group}.${round} `), PATIENT);
      texts[group] = Buffer.from(result).toString();
    }
  };
  await propose(1, ROUNDS);
  // Group 2 gets a third voter, which begins with a snapshot.
  await propose(2, ROUNDS);
  await nodes[2].joinGroup(2);
  await nodes[(await nodes[0].whenLeader(2)) - 1].changeMembers(2, [{ addVoter: 3 }]);
  await propose(2, ROUNDS.slice(0, 3));
  // Group 3 has no snapshot, and group 4 is deleted.
  await propose(3, ROUNDS.slice(0, 3));
  await nodes[0].propose(4, Buffer.from('deleted'), PATIENT);
  for (const node of nodes) await node.removeGroup(4);
  for (const node of nodes) await Promise.all(node.groupIds().map((group) => node.read(group)));
  return { texts };
}

async function inCluster(start, name, options) {
  const place = { seeds: SEEDS, numGroups: 2, compaction: { entries: SNAPSHOT_ENTRIES } };
  const members = await Promise.all(
    SEEDS.map((listen, at) => start({ ...place, listen, folder: `${name}/${at + 1}`, ...options })),
  );
  const client = await (await load('index')).connect(SEEDS, { connectTimeoutMs: 60_000 });
  await untilLevel(client);
  return { member: members[0], client };
}

async function rowsOf(tenants) {
  const rows = {};
  for (const key of TENANTS) {
    const tenant = tenants.of(key, PATIENT);
    for (const round of ROUNDS) await tenant.order(`${key} ${round}`, round + 0.25);
    if (level >= 9) await tenant.remind();
    rows[key] = plain(await tenant.all());
  }
  return rows;
}

async function writeMachines() {
  const library = await load('index');
  const { member, client } = await inCluster(library.replicate, 'machines', {
    machine: account(library, level, () => new Promise(() => undefined)),
    ...(level >= 9 && { machines: { shop: (await load('sqlite')).defineDatabase(shop) } }),
    ...(level >= 10 && {
      backups: { to: 'machines.automatic', ...(level === 10 ? { everyMs: 3_000 } : { unencrypted: true }) },
    }),
  });
  // Release 0.10 takes points only by its schedule.
  const takePoint = () => (level === 10 ? sleep(10_000) : client.admin.backupNow(PATIENT));
  // The second point then builds on an earlier one.
  if (level >= 10) await takePoint();
  const states = {};
  for (const key of INSTANCES) {
    const instance = member.of(key, PATIENT);
    await instance.open(`owner of ${key}`);
    for (const round of ROUNDS) await instance.add(round, `${round} `.repeat(key === 'large' ? 1_000 : 1));
    if (level >= 4 && key === 'größe') await instance.remind();
    if (level >= 5 && key === 'large') await instance.pay();
    states[key] = plain(await instance.all());
  }
  const rows = level >= 9 ? await rowsOf(member.machine('shop')) : undefined;
  if (level >= 10) await takePoint();
  await command('backup', 'machines.backup');
  return { states, rows };
}

async function writeSingle() {
  const { replicateSqlite } = await load('sqlite');
  const members = await inGroup(replicateSqlite, 'single', () => ({ ...shop, snapshotting }));
  const order = (round) => members[round % 3].with(PATIENT).commands.order(`item ${round}`, round + 0.25, level >= 7);
  for (const round of ROUNDS) await order(round);
  const copied = plain(await members[0].with(PATIENT).queries.all());
  await members[0].copyTo('single.sqlite');
  // These rows are only in the log.
  for (const round of ROUNDS.slice(0, 7)) await order(round);
  return { copied, rows: plain(await members[0].with(PATIENT).queries.all()) };
}

async function writeTenants() {
  const { member } = await inCluster((await load('sqlite')).replicateSqlite, 'tenants', shop);
  const rows = await rowsOf(member);
  await command('backup', 'tenants.backup');
  return { rows };
}

if (setName === undefined) {
  const folder = mkdtempSync(join(tmpdir(), 'stored-data-'));
  const paths = [libraryPath, commandPath].map((path) => resolve(path));
  for (const [name, [firstLevel]] of Object.entries(SETS)) {
    if (level < firstLevel || name !== (values.only ?? name)) continue;
    spawnSync(process.execPath, [import.meta.filename, levelText, ...paths, name], { cwd: folder, stdio: 'inherit' });
    if (!existsSync(join(folder, `${name}.json`))) throw new Error(`the data set ${name} was not written`);
  }
  const archive = join(import.meta.dirname, `0.${level}.0${values.only === undefined ? '' : `-${values.only}`}.tar.gz`);
  // Most of a log's segment is zeros.
  execFileSync('find', [folder, '-size', '+1M', '-exec', 'fallocate', '--dig-holes', '{}', ';']);
  execFileSync('tar', ['-czSf', archive, '--owner=0', '--group=0', '--numeric-owner', '-C', folder, '.']);
  rmSync(folder, { recursive: true });
} else {
  const expected = await SETS[setName][1]();
  writeFileSync(`${setName}.json`, JSON.stringify({ writtenAtMs: Date.now(), ...expected }));
  // The members must not stop cleanly.
  process.kill(process.pid, 'SIGKILL');
}
