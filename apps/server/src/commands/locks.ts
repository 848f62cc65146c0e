import { type Keyspace, readLockNames } from '@flotilla/client/internal';
import type { Command } from 'commander';
import { keyspaceCommand, type KeyspaceOptions } from '../cli/command-options.js';
import { withKeyspace } from '../cli/connection.js';
import { jsonField, textOf } from '../output/bytes-text.js';
import { json, line } from '../output/print.js';
import { type Cell, printTable } from '../output/table.js';

/** How many locks are read at a time. */
const AT_ONCE = 32;

interface LocksOptions extends KeyspaceOptions {
  readonly election?: boolean;
}

/** A holder or waiter. */
interface Entry {
  readonly name: Uint8Array;
  readonly holds: boolean;
  readonly shared: boolean;
  readonly token: number;
  readonly lease: number;
  readonly ttlMs: number;
  readonly remainingMs: number;
  readonly value: Uint8Array;
}

/** `flotilla locks [NAME]`: who holds a lock, and who waits. */
export function locksCommand(): Command {
  return keyspaceCommand('locks', 'show who holds a lock or leads an election, and who waits')
    .argument('[name]', 'default: all that are held')
    .option('--election', 'show elections instead of locks')
    .action(async (name: string | undefined, options: LocksOptions) => {
      const entries = await withKeyspace(options, async (client) => {
        const names = name === undefined ? await namesOf(client, options) : [Buffer.from(name)];
        const read: Entry[][] = [];
        for (let at = 0; at < names.length; at += AT_ONCE) {
          read.push(
            ...(await Promise.all(names.slice(at, at + AT_ONCE).map((each) => queueOf(client, each, options)))),
          );
        }
        return read.flat();
      });
      const isElection = options.election === true;
      if (options.json === true) json({ contenders: entries.map(jsonOf) });
      else if (entries.length === 0) line(isElection ? 'nobody leads' : `nobody holds ${name ?? 'a lock'}`);
      else {
        const rows = entries.map((entry) => rowOf(entry, isElection));
        printTable(['NAME', 'STATE', 'TOKEN', 'LEASE', 'TIME TO LIVE', 'WHO'], rows);
      }
    });
}

async function namesOf(client: Keyspace, { election = false }: LocksOptions): Promise<Uint8Array[]> {
  const names: Uint8Array[] = [];
  for await (const name of readLockNames(client, { election })) names.push(name);
  return names;
}

async function queueOf(client: Keyspace, name: Uint8Array, options: LocksOptions): Promise<Entry[]> {
  const { election = false } = options;
  const entries: Entry[] = [];
  for (const { holds, shared, token, lease, bytes } of await client.contenders(name, { election })) {
    const info = lease === 0 ? undefined : await client.leases.get(lease);
    const { ttlMs = 0, remainingMs = 0 } = info ?? {};
    entries.push({ name, holds, shared, token, lease, ttlMs, remainingMs, value: bytes });
  }
  return entries;
}

function rowOf({ name, holds, shared, token, lease, ttlMs, remainingMs, value }: Entry, isElection: boolean): Cell[] {
  const state = `${holds ? (isElection ? 'leads' : 'holds') : 'waits'}${shared ? ' (shared)' : ''}`;
  const texts = [textOf(name), state, String(token), String(lease), `${remainingMs} of ${ttlMs} ms`, textOf(value)];
  return texts.map((text) => ({ text }));
}

function jsonOf({ name, value, ...rest }: Entry): object {
  // The value that `flotilla lock` gives.
  const [, pid, host] = /^pid (\d+)(?: on (\S+))?$/.exec(textOf(value)) ?? [];
  const identity = pid === undefined ? {} : { host, pid: Number(pid) };
  return { ...jsonField('name', name), ...rest, ...jsonField('value', value), ...identity };
}
