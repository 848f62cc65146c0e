import { existsSync } from 'node:fs';
import { utf8Encode } from '@flotilla/bytes/internal';
import type { StateMachine } from '@flotilla/cluster';
import { describe, expect, test, vi } from 'vitest';
import { DiskEngine, MemoryEngine, PLANTED_BUGS, SplittingEngine } from '../../test/planted-engines.js';
import { machineConformance, type MachineConformanceOptions } from './machine-suite.js';

const commands = ['a', 'a', 'größe', 'b', 'a', 'c', 'c', 'b'].map(utf8Encode);
const questions = ['a', 'b', 'c', 'größe', 'missing'].map(utf8Encode);
const keyOf = (command: Uint8Array): Uint8Array => command;

type Body = () => Promise<void>;

function checksOf(create: () => StateMachine, more: object = {}): Map<string, Body> {
  const checks = new Map<string, Body>();
  const options: MachineConformanceOptions = { create, commands, questions, keyOf, ...more };
  machineConformance({ describe: (_, body) => body(), test: (name, body) => void checks.set(name, body) }, options);
  return checks;
}

const run = (checks: Map<string, Body>, name: string): Promise<void> => (checks.get(name) as Body)();

class RefusingEngine extends MemoryEngine {
  override async query(key: Uint8Array): Promise<Uint8Array> {
    if (this.counts.size === 0) throw new Error('not found');
    return await super.query(key);
  }
}

describe.for([MemoryEngine, SplittingEngine, RefusingEngine])('$name', (Engine) => {
  machineConformance({ describe, test }, { create: () => new Engine(), commands, questions, keyOf });
});

test.for(PLANTED_BUGS)('"%s" fails if %s', async ([check, , Engine]) => {
  const checks = checksOf(() => new Engine());
  await expect(run(checks, check)).rejects.toMatchObject({ name: 'ContractViolation' });
});

test('each check has a planted bug', () => {
  expect(new Set(PLANTED_BUGS.map(([check]) => check))).toEqual(new Set(checksOf(() => new SplittingEngine()).keys()));
});

test('a machine without pinsQueries may read after its first await', async () => {
  const [check, , Engine] = PLANTED_BUGS.find(([name]) => name.includes('pinsQueries'))!;
  const checks = checksOf(() => Object.assign(new Engine(), { pinsQueries: false }));
  expect(checks.has(check)).toBe(false);
  for (const body of checks.values()) await body();
});

test.for<[string, (data: Uint8Array) => Uint8Array]>([
  ['changes a command', (data) => data.fill(97)],
  ['reads the whole buffer of a command', (data) => new Uint8Array(data.buffer)],
])('a machine that %s passes, unless it sets leavesCommandsUnchanged', async ([, read]) => {
  const passes = (leavesCommandsUnchanged: boolean): Promise<boolean> => {
    const create = (): StateMachine => {
      const engine = new MemoryEngine();
      const apply = engine.apply.bind(engine);
      engine.apply = (batch) => apply(batch.map((command) => ({ ...command, data: read(command.data) })));
      return Object.assign(engine, { leavesCommandsUnchanged });
    };
    return run(checksOf(create), 'results do not depend on how the commands are batched').then(
      () => true,
      () => false,
    );
  };
  expect([await passes(false), await passes(true)]).toEqual([true, false]);
});

test('a failed check closes its machines, removes their folders, and gives the error as its cause', async () => {
  const cause = new Error('the disk is broken');
  const [opened, closed]: [string[], string[]] = [[], []];
  class BrokenEngine extends DiskEngine {
    override async open({ folder }: { readonly folder: string }): Promise<undefined> {
      opened.push((this.file = folder));
      throw cause;
    }

    override async close(): Promise<void> {
      closed.push(this.file);
    }
  }
  const checks = checksOf(() => new BrokenEngine());
  await expect(run(checks, 'close stores nothing')).rejects.toMatchObject({ cause });
  expect(opened).toHaveLength(1);
  expect(closed).toEqual(opened);
  expect(opened.filter((folder) => existsSync(folder))).toEqual([]);
});

test('without files, a machine in memory passes, and a machine on disk is refused', async () => {
  const [inMemory, onDisk] = [checksOf(() => new MemoryEngine()), checksOf(() => new DiskEngine())];
  // These checks wait only for microtasks, so nothing else runs while the global is missing.
  vi.stubGlobal('process', undefined);
  const outcomes = await Promise.allSettled(
    [inMemory, onDisk].map((checks) => run(checks, 'restore replaces the whole state')),
  );
  vi.unstubAllGlobals();
  expect(outcomes).toMatchObject([{ status: 'fulfilled' }, { reason: { code: 'InvalidArgument' } }]);
});

const only = new MemoryEngine();
const diskEngineWith = (changes: object) => (): StateMachine => Object.assign(new DiskEngine(), changes);

test.for<[string, object]>([
  ['create', { create: undefined }],
  ['create', { create: MemoryEngine }],
  ['create', { create: () => only }],
  ['create().apply', { create: async () => new MemoryEngine() }],
  ['create().query', { create: diskEngineWith({ query: undefined }) }],
  ['create().close', { create: diskEngineWith({ close: undefined }) }],
  ['create().fork', { create: diskEngineWith({ fork: () => undefined }) }],
  ['create().dropVshard', { create: () => Object.assign(new MemoryEngine(), { dropVshard: () => false }) }],
  ['keyOf', { create: () => new SplittingEngine(), keyOf: undefined }],
  ['commands', { create: () => new SplittingEngine(), keyOf: () => 'one key' }],
  ['commands', { commands: undefined }],
  ['commands.length', { commands: commands.slice(0, 1) }],
  ['commands[1]', { commands: [commands[0], 'text'] }],
  ['questions.length', { questions: [] }],
  ['options', { queries: questions }],
])('a bad %s is refused (%#)', ([argument, options]) => {
  expect(() => checksOf(() => new MemoryEngine(), options)).toThrow(
    expect.objectContaining({ code: 'InvalidArgument', details: expect.objectContaining({ argument }) }),
  );
});
