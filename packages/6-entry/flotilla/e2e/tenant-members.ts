import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  commandLine,
  freePorts,
  type ProcessResult,
  type RuntimeName,
  serverPermissions,
  Subprocess,
  temporaryFolder,
  until,
  withReadOnlyRoot,
} from '@flotilla/fleet';
import { expect, onTestFinished } from 'vitest';
import { connect } from '../src/index.js';
import { COMMAND } from './built-package.js';

const PROGRAM = `${import.meta.dirname}/tenants-program.mjs`;
const UNIT = `${import.meta.dirname}/tenant-unit.mjs`;
const MODULE = `${import.meta.dirname}/tenant-code.mjs`;

export const PATIENT = { timeoutMs: 120_000 };

type MemberOptions = { folder?: string; module?: string | undefined; [name: string]: unknown };

/** The type of tenant-code.mjs. */
interface Code {
  migrations: string[];
  commands: Record<'add' | 'addByRun', (db: never, name: string) => number> & {
    addAt(db: never, atMs: number, name: string): string;
    refuseSoon(db: never, reason: string): string;
    fill(db: never, count: number): void;
    grow(db: never, bytes: number): number;
    rewrite(db: never, bytes: number): number;
    clear(db: never): void;
    spin(db: never): void;
    renew(db: never): number;
  };
  queries: {
    changesOfConnection(db: never): number;
    names(db: never): string[];
    count(db: never): number;
    slow(db: never, ms: number): string;
    check(db: never): unknown;
    unit(db: never): string;
    endless(db: never): unknown;
    report(db: never, ms: number): number[];
  };
}

/**
 * Members with tenants in processes of their own, which end with the test. The first `founders` are the seeds. They can
 * write only to their folders, and on Deno they have only the permissions that docs/reference/tenants.md lists.
 */
export async function tenantMembers(count: number, founders: number, common: object = {}) {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const addresses = (await freePorts(count)).map((port) => `ws://127.0.0.1:${port}`);
  const seeds = addresses.slice(0, founders);
  const running: Subprocess[] = [];
  const at = (name: string): string => join(path, name);
  const flotilla = (words: string): Promise<ProcessResult> =>
    new Subprocess(process.execPath, [COMMAND, ...words.split(' ')], {
      cwd: path,
      env: { FLOTILLA_ENDPOINTS: addresses.join() },
    }).ended;
  /** Starts a member, and does not wait until it is ready. */
  const launch = (place: number, options: MemberOptions = {}, runtime: RuntimeName = 'node'): Subprocess => {
    const { folder = at(`${place}`) } = options;
    mkdirSync(folder, { recursive: true });
    const all = {
      listen: addresses[place],
      seeds,
      ...(place < founders && { founders }),
      folder,
      numGroups: 4,
      module: MODULE,
      ...common,
      ...options,
    };
    const access = {
      net: ['127.0.0.1'],
      read: [folder, all.module === undefined ? [] : [all.module, UNIT]].flat(),
      write: [folder],
    };
    const line = commandLine(runtime, runtime === 'deno' ? serverPermissions(access) : [], PROGRAM);
    const { command, args } = withReadOnlyRoot(line, folder);
    return (running[place] = stack.use(new Subprocess(command, [...args, JSON.stringify(all)])));
  };
  return {
    at,
    addresses,
    running,
    flotilla,
    /** Resolves to the output of a command that must succeed. */
    async output(words: string): Promise<string> {
      const { code, stdout, output } = await flotilla(words);
      expect(code, output).toBe(0);
      return stdout;
    },
    launch,
    async start(place: number, options?: MemberOptions, runtime?: RuntimeName): Promise<void> {
      const member = launch(place, options, runtime);
      await member.until('it is ready', () => member.stdout.includes('ready'), PATIENT.timeoutMs);
    },
    async healthy(): Promise<void> {
      const state = async (): Promise<string> => JSON.parse((await flotilla('status --json')).stdout).health.state;
      await until('the cluster is healthy', async () => (await state()) === 'healthy', PATIENT);
    },
    async stop(place: number): Promise<void> {
      const { code, output } = await running[place]!.end('SIGTERM');
      expect(code, output).toBe(0);
    },
    async connect() {
      const client = stack.use(await connect(addresses));
      return { client, tenants: client.machine<Code>() };
    },
  };
}
