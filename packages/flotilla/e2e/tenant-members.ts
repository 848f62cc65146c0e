import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  commandLine,
  freePorts,
  type ProcessResult,
  repository,
  type RuntimeName,
  serverPermissions,
  Subprocess,
  temporaryFolder,
  until,
} from '@flotilla/fleet';
import { expect, onTestFinished } from 'vitest';
import { connect } from '../src/index.js';
import { built, COMMAND } from './built-package.js';

const PROGRAM = `${import.meta.dirname}/tenants-program.mjs`;

export const PATIENT = { timeoutMs: 120_000 };

/** The type of tenant-code.mjs. */
interface Code {
  migrations: string[];
  commands: Record<'add' | 'addByRun', (db: never, name: string) => number> & { fill(db: never, count: number): void };
  queries: { names(db: never): string[]; count(db: never): number; slow(db: never, ms: number): string };
}

/** Members with tenants in processes of their own, which end with the test. The first `founders` are the seeds. */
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
    async start(
      place: number,
      options: { folder?: string; [name: string]: unknown } = {},
      runtime: RuntimeName = 'node',
    ): Promise<void> {
      const { folder = at(`${place}`) } = options;
      mkdirSync(folder, { recursive: true });
      const access = { net: ['127.0.0.1'], read: [folder, `${repository}dist`, import.meta.dirname], write: [folder] };
      const { command, args } = commandLine(runtime, runtime === 'deno' ? serverPermissions(access) : [], PROGRAM);
      const all = JSON.stringify({ listen: addresses[place], seeds, folder, numGroups: 4, ...common, ...options });
      const member = (running[place] = stack.use(new Subprocess(command, [...args, built('sqlite.js'), all])));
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
