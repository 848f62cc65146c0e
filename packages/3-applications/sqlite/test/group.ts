// Members in this process, with real folders and ports.
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { FlotillaError } from '@flotilla/errors';
import { freePorts, temporaryFolder } from '@flotilla/fleet';
import { onTestFinished } from 'vitest';
import { replicateSqlite, type SqlFunctions, type SqliteDefinition } from '../src/index.js';

export async function newGroup<Commands extends SqlFunctions, Queries extends SqlFunctions>(
  size: number,
  definition: SqliteDefinition<Commands, Queries>,
) {
  const folder = await temporaryFolder();
  onTestFinished(() => folder[Symbol.asyncDispose]());
  const addresses = (await freePorts(size + 1)).map((port) => `ws://127.0.0.1:${port}`);
  const listOf = (count: number) => new Map(addresses.slice(0, count).map((address, at) => [at + 1, address]));
  const path = (name: string) => join(folder.path, name);
  const failures: { readonly id: number; readonly error: FlotillaError }[] = [];
  const start = async (id: number, more: object = {}) => {
    const member = await replicateSqlite({
      ...definition,
      id,
      members: listOf(Math.max(id, size)),
      folder: path(`${id}`),
      onFailed: (error) => failures.push({ id, error }),
      ...more,
    });
    onTestFinished(member.stop);
    return member;
  };
  const startAll = () => Promise.all(Array.from({ length: size }, (_, at) => start(at + 1)));
  const fileOf = (id: number): string => globSync(path(`${id}/machines/**/data.sqlite`))[0]!;
  /** Changes the file of a member that is stopped. */
  const edit = (id: number, sql: string): void => {
    const database = new DatabaseSync(fileOf(id));
    database.exec(sql);
    database.close();
  };
  return { start, startAll, path, addresses, failures, fileOf, edit };
}
