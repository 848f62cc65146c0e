// What runs in a thread for tenants. It only returns bytes, and writes no tenant's file.
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { encodeError, toFlotillaError } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Chunk, RunSpec } from '@flotilla/tenants/internal';
import { hasMoreChunks } from '../running/held-changes.js';
import type { EngineRun } from '../running/engine-run.js';
import { TenantEngine } from '../running/tenant-engine.js';
import { importModule } from './imported-module.js';
import {
  type Answer,
  type Notice,
  type Question,
  SHARED,
  type ThreadMessage,
  type ThreadSettings,
} from './thread-messages.js';

const port = parentPort as MessagePort;
/** A chunk moves to the member. A copy would stay here as garbage. */
const answer = (given: Answer, chunk?: Chunk): void =>
  port.postMessage(
    { answer: given } satisfies ThreadMessage,
    chunk === undefined ? [] : [chunk.changes.buffer as ArrayBuffer],
  );
const fail = (error: unknown): void => answer({ error: encodeError(toFlotillaError(error)) });

async function serve(settings: ThreadSettings): Promise<void> {
  const { functions, digest, imports } = await importModule(settings.module, settings.startedAtMs);
  const engine = new TenantEngine(settings, functions, systemRuntime);
  const { shared, openMax, share } = settings;
  Object.assign(engine, { openMax, share, isInThread: true });
  const beginCall = (index: number): (() => boolean) => {
    Atomics.store(shared, SHARED.running, index + 1);
    return () => Atomics.load(shared, SHARED.interrupted) === index + 1;
  };
  const runCalls = (spec: RunSpec): EngineRun => {
    try {
      return engine.run(spec, beginCall);
    } finally {
      Atomics.store(shared, SHARED.running, 0);
    }
  };
  let open: EngineRun | undefined;
  const begin = (run: EngineRun, spec?: RunSpec): void => {
    const { outcomes, first, writtenPages, historyLength, runMs, callerReaders, recorded, calls } = run;
    if (hasMoreChunks(run)) open = run;
    else run[Symbol.dispose]();
    const isKept = spec !== undefined && (open === run || engine.isOpen(spec));
    const room = engine.hasLargeTenant ? 'reserved' : engine.hasRoom ? 'free' : 'full';
    answer(
      { value: { outcomes, first, writtenPages, historyLength, runMs, callerReaders, recorded, calls, isKept, room } },
      first,
    );
  };
  port.on('message', (message: Question | Notice) => {
    if (message.kind === 'release') {
      engine.release(message.path);
      return void Atomics.sub(shared, SHARED.releasesLeft, 1);
    }
    if (message.kind === 'close') return engine.close(message.name);
    if (message.kind === 'closeUnused') return engine.closeUnusedSince(systemRuntime.now() - message.forMs);
    if (message.kind === 'end') return open?.[Symbol.dispose]();
    try {
      if (message.kind === 'run') return begin(runCalls(message.spec), message.spec);
      if (message.kind === 'load') return begin(engine.load(message.spec));
      const chunk = (open as EngineRun).nextChunk();
      answer({ value: chunk }, chunk);
    } catch (error) {
      fail(error);
    }
  });
  answer({
    value: {
      commands: textsOf(functions.commands),
      queries: textsOf(functions.queries),
      digest,
      imports,
    },
  });
}

function textsOf(functions: object): Map<string, string> {
  return new Map(Object.entries(functions).map(([name, run]) => [name, String(run)]));
}

serve(workerData as ThreadSettings).catch(fail);
