/** What is needed of the library's thread. */
export interface LibraryThread {
  /** Resolves when it has run all commands so far, and its events until then have been handled. Never rejects. */
  caughtUp(): Promise<void>;
  close(number: number): void;
  /** Resolves after one turn of this thread's event loop. */
  turn(): Promise<void>;
}

/**
 * Commands are confirmed once their connection has been quiet for this long, in ms. So they are known to have arrived
 * before a connection that ends in the usual way gives up its number.
 */
const QUIET_MS = 4;

/**
 * Finds the new connections that may have got commands which were meant for an earlier one.
 *
 * The library's thread drops a connection by itself, and gives its number to the next client at once. Until this thread
 * has handled that event, it goes on sending commands to that number. So a command is known to have reached the right
 * connection only once this thread has caught up with the other. See docs/internals/quic.md.
 */
export class ConnectionNumbers {
  readonly #thread: LibraryThread;
  /** The numbers that have got a command since the present round of catching up began, and in the time before it. */
  #commanded = new Set<number>();
  #unconfirmed = new Set<number>();
  /** The addresses of the connections that must not be answered, by number. */
  readonly #tainted = new Map<number, string>();
  /** The addresses of all connections that the library has told of, by number. */
  readonly #addresses = new Map<number, string>();
  readonly #known = new Map<string, number>();
  /** The numbers that have got a command since the last look for quiet ones. */
  #recent = new Set<number>();
  #looking: ReturnType<typeof setTimeout> | undefined;
  #running: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;

  constructor(thread: LibraryThread) {
    this.#thread = thread;
  }

  commanded(number: number): void {
    this.#commanded.add(number);
    this.#recent.add(number);
    this.#lookSoon();
  }

  #lookSoon(): void {
    this.#looking ??= setTimeout(() => {
      const isAnyQuiet = this.#commanded.size > this.#recent.size;
      [this.#looking, this.#recent] = [undefined, new Set()];
      if (isAnyQuiet) void this.#catchUp();
      else if (this.#commanded.size > 0) this.#lookSoon();
    }, QUIET_MS);
  }

  stop(): void {
    clearTimeout(this.#looking);
  }

  /** The library has given a number to a new connection. It is closed if it may have got another's bytes. */
  opened(number: number, address: string): void {
    this.#forget(number);
    this.#addresses.set(number, address);
    this.#known.set(address, number);
    if (!this.#commanded.has(number) && !this.#unconfirmed.has(number)) return void this.#tainted.delete(number);
    this.#tainted.set(number, address);
    this.commanded(number);
    this.#thread.close(number);
  }

  #forget(number: number): void {
    const address = this.#addresses.get(number);
    this.#addresses.delete(number);
    if (address !== undefined && this.#known.get(address) === number) this.#known.delete(address);
  }

  closed(number: number): void {
    this.#forget(number);
    this.#tainted.delete(number);
    // From then on, the number is safe for the next client.
    if (this.#commanded.has(number)) void this.#catchUp();
  }

  isTainted(number: number): boolean {
    return this.#tainted.has(number);
  }

  /**
   * Resolves to the addresses with a tainted connection, among all those that the library has opened until now.
   *
   * @param only If given, only these addresses matter, and each has had a single connection. Once the library has told
   *   of them, nothing more needs to be awaited, which spares a busy thread several turns
   */
  async taintedAddresses(only: readonly string[] | undefined): Promise<string[]> {
    const areKnown = (): boolean => only?.every((address) => this.#known.has(address)) === true;
    if (only !== undefined && !areKnown()) await this.#thread.turn();
    if (!areKnown()) await this.#catchUp();
    // The relay may forget a client, and take its next connection for the first.
    for (const address of only ?? []) this.#known.delete(address);
    return [...this.#tainted.values()];
  }

  /** One round runs at a time. All who ask meanwhile share the next. */
  #catchUp(): Promise<void> {
    return (this.#next ??= this.#running =
      this.#running.then(async () => {
        this.#next = undefined;
        [this.#unconfirmed, this.#commanded] = [this.#commanded, new Set()];
        await this.#thread.caughtUp();
        this.#unconfirmed.clear();
      }));
  }
}
