import { readFile } from 'node:fs/promises';
import { sleep, until } from '@flotilla/fleet';
import type { Member } from '../processes/member.js';
import type { Testbed } from '../processes/testbed.js';
import { drawLeader, membersUp, type Nemesis } from './nemesis.js';

/** How the server reports a full disk. */
const DISK_FULL = /StorageFull|storage\.full|ENOSPC|no space left|EFBIG|file too large/i;
/** Time for a server with a full disk to exit or recover, in ms. */
const END_MS = 20_000;
/** Time for the server to notice its full disk, in ms. */
const NOTICE_MS = 60_000;

/** Fills the disk of a member until the server notices and for some time after that. Then there is space again. */
export const diskFull: Nemesis = async ({ fleet, operator, electionTimeoutMs, fillLogs, signal }, random) => {
  const reports = await fleet.statuses();
  const heldBy = (server: Member): number => reports.find(({ name }) => name === server.name)?.groups.length ?? 0;
  const up = membersUp(fleet, operator);
  const most = Math.max(...up.map(heldBy));
  // A member with few groups writes little and might never notice that its disk is full.
  const members = up.filter((server) => heldBy(server) === most);
  if (members.length === 0) return undefined;
  const leader = await drawLeader(fleet, random);
  const server = members.find((one) => one.place === leader && random.chance(0.5)) ?? random.pick(members);
  const { pid } = server;
  if (pid === undefined) return undefined;
  const before = await sizes(fleet);
  server.allowExit();
  const filling = new AbortController();
  const writing = fillLogs(filling.signal);
  try {
    await server.disk.fill(pid);
    const hasNoticed = async (): Promise<boolean> => !server.isRunning || (await logsDiskFull(fleet, server, before));
    await until('noticing the full disk', hasNoticed, { timeoutMs: NOTICE_MS }).catch(() => undefined);
    const isNoticed = await hasNoticed();
    filling.abort();
    await writing;
    await sleep(random.integer(0, 4 * electionTimeoutMs), signal);
    return isNoticed ? (server.disk.kind === 'file-system' ? 'file system' : 'file size limit') : undefined;
  } finally {
    filling.abort();
    await server.disk.free(server.pid);
    // As soon as there is space, the server may recover by itself, or exit and be restarted. Both are correct.
    await until('recovering or exiting', () => hasRecoveredOrExited(server), {
      timeoutMs: END_MS,
      retryErrors: true,
    }).catch(() => undefined);
    server.forbidExit();
    server.start({ seeds: operator.seeds });
  }
};

async function hasRecoveredOrExited(server: Member): Promise<boolean> {
  return !server.isRunning || (await server.status()).lifecycle === 'ready';
}

/** The sizes of all logs, ordered by place. */
async function sizes(fleet: Testbed): Promise<number[]> {
  return await Promise.all(fleet.list.map(async ({ log }) => (await read(log, 0)).length));
}

/**
 * Whether a new log line reports a full disk of this member: in its own log, or in that of a peer that sent it a
 * snapshot.
 */
async function logsDiskFull(fleet: Testbed, server: Member, before: readonly number[]): Promise<boolean> {
  for (const { place, log } of fleet.list) {
    const lines = new TextDecoder().decode(await read(log, before[place] ?? 0)).split('\n');
    const isOwn = place === server.place;
    if (lines.some((line) => DISK_FULL.test(line) && (isOwn || line.includes(server.disk.data)))) return true;
  }
  return false;
}

/** The content of a file from an offset; empty if there is no such file. */
async function read(path: string, from: number): Promise<Uint8Array> {
  return (await readFile(path).catch(() => Buffer.alloc(0))).subarray(from);
}
