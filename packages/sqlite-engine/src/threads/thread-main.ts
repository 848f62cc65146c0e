// What runs in a thread for tenants. It only returns bytes, and writes no tenant's file.
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { encodeError } from '@flotilla/errors';
import { toFlotillaError } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { type EngineRun, TenantEngine } from '../running/tenant-engine.js';
import { digestOf, functionsIn } from './imported-module.js';
import { type Answer, hasMoreChunks, type Notice, type Question, type ThreadSettings } from './thread-messages.js';

const port = parentPort as MessagePort;
const answer = (given: Answer): void => port.postMessage(given, []);
const fail = (error: unknown): void => answer({ error: encodeError(toFlotillaError(error)) });

async function serve(settings: ThreadSettings): Promise<void> {
  const functions = await functionsIn(settings.module);
  const engine = new TenantEngine(settings, functions, systemRuntime);
  let open: EngineRun | undefined;
  const begin = (run: EngineRun): void => {
    const { outcomes, first, writtenPages } = run;
    if (hasMoreChunks(run)) open = run;
    else run[Symbol.dispose]();
    answer({ value: { outcomes, first, writtenPages } });
  };
  port.on('message', (message: Question | Notice) => {
    if (message.kind === 'release') return engine.release(message.path);
    if (message.kind === 'end') return open?.[Symbol.dispose]();
    try {
      if (message.kind === 'nextChunk') answer({ value: (open as EngineRun).nextChunk() });
      else begin(message.kind === 'run' ? engine.run(message.order) : engine.load(message.order));
    } catch (error) {
      fail(error);
    }
  });
  answer({
    value: {
      commands: Object.keys(functions.commands),
      queries: Object.keys(functions.queries),
      digest: digestOf(settings.module, functions),
    },
  });
}

serve(workerData as ThreadSettings).catch(fail);
