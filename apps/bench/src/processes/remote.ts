import { commandLine, type RuntimeName, Subprocess } from '@flotilla/fleet';

type Methods<T> = Record<keyof T, (...args: never[]) => unknown>;
type Call<T> = readonly [id: number, name: keyof T, args: never[]];
type Answer = readonly [id: number, result: unknown];

/** CPU time of all threads of this process. */
export function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** In a child process: answers the calls of its `Remote`. The process ends with its parent, or when a call fails. */
export function answerCalls<T extends Methods<T>>(methods: T): void {
  process.on('message', ([id, name, args]: Call<T>) => {
    void Promise.resolve(methods[name](...args)).then((result) => process.send?.([id, result]));
  });
  process.once('disconnect', () => process.exit());
}

/** A process that calls `answerCalls`. */
export class Remote<T extends Methods<T>> {
  readonly #process: Subprocess;
  readonly #waiting = new Map<number, { resolve(result: unknown): void; reject(error: Error): void }>();
  #calls = 0;

  /** @param subprocess Must have been started with `ipc`. */
  constructor(subprocess: Subprocess) {
    this.#process = subprocess;
    subprocess.child.stderr?.pipe(process.stderr);
    subprocess.child.on('message', ([id, result]: Answer) => {
      this.#waiting.get(id)?.resolve(result);
      this.#waiting.delete(id);
    });
    subprocess.child.once('exit', (code, signal) => {
      for (const call of this.#waiting.values()) call.reject(new Error(`a process ended with ${signal ?? code}`));
    });
  }

  static start<T extends Methods<T>>(
    [path, ...rest]: readonly string[],
    runtime: RuntimeName = 'node',
    flags?: readonly string[],
  ): Remote<T> {
    const { command, args } = commandLine(runtime, flags, path);
    return new Remote(new Subprocess(command, [...args, ...rest], { ipc: true }));
  }

  call<Name extends keyof T>(name: Name, ...args: Parameters<T[Name]>): Promise<Awaited<ReturnType<T[Name]>>> {
    return new Promise((resolve, reject) => {
      const id = this.#calls++;
      this.#waiting.set(id, { resolve, reject });
      this.#process.child.send([id, name, args], (error) => error && reject(error));
    });
  }

  async kill(): Promise<void> {
    await this.#process.end('SIGKILL');
  }
}
