import { type ChildProcess, spawn } from 'node:child_process';
import { endProcess } from './end-process.js';

type Methods<T> = Record<keyof T, (...args: never[]) => unknown>;
type Call<T> = readonly [id: number, name: keyof T, args: never[]];
type Answer = readonly [id: number, result: unknown];

/** In a child process: answers the calls of its `Remote`. The process ends with its parent, or when a call fails. */
export function answerCalls<T extends Methods<T>>(methods: T): void {
  process.on('message', ([id, name, args]: Call<T>) => {
    void Promise.resolve(methods[name](...args)).then((result) => process.send?.([id, result]));
  });
  process.once('disconnect', () => process.exit());
}

/** A Node process that calls `answerCalls`. */
export class Remote<T extends Methods<T>> {
  readonly #child: ChildProcess;
  readonly #waiting = new Map<number, { resolve(result: unknown): void; reject(error: Error): void }>();
  #calls = 0;

  constructor(args: readonly string[]) {
    this.#child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    this.#child.on('message', ([id, result]: Answer) => {
      this.#waiting.get(id)?.resolve(result);
      this.#waiting.delete(id);
    });
    this.#child.once('exit', (code, signal) => {
      for (const call of this.#waiting.values()) call.reject(new Error(`a process ended with ${signal ?? code}`));
    });
  }

  call<Name extends keyof T>(name: Name, ...args: Parameters<T[Name]>): Promise<Awaited<ReturnType<T[Name]>>> {
    return new Promise((resolve, reject) => {
      const id = this.#calls++;
      this.#waiting.set(id, { resolve, reject });
      this.#child.send([id, name, args], (error) => error && reject(error));
    });
  }

  end(signal: NodeJS.Signals): Promise<void> {
    return endProcess(this.#child, signal);
  }
}
