import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

/**
 * A database that accepts writes of the newest lock holder it has seen, and refuses those of earlier ones. It confirms
 * a write only when the test says so. The test thus knows that a holder has no write in flight when it pauses it.
 */
export class FencedDatabase implements AsyncDisposable {
  /** Writes that arrived, by the process that sent them. */
  readonly arrived = new Map<number, number>();
  readonly #server: Server;
  readonly #unconfirmed = new Map<number, ServerResponse>();
  #highest = 0;

  private constructor() {
    this.#server = createServer((request, response) => {
      let body = '';
      request.on('data', (chunk: Buffer) => (body += chunk.toString()));
      request.on('end', () => {
        const [process = 0, token = 0] = body.split(' ').map(Number);
        this.arrived.set(process, (this.arrived.get(process) ?? 0) + 1);
        if (token < this.#highest) response.writeHead(409).end();
        else this.#unconfirmed.set(process, response);
        this.#highest = Math.max(this.#highest, token);
      });
    });
  }

  static async start(): Promise<FencedDatabase> {
    const database = new FencedDatabase();
    database.#server.listen(0, '127.0.0.1');
    await once(database.#server, 'listening');
    return database;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/`;
  }

  /** Confirms the write that a process waits for, if there is one. */
  confirm(process: number): void {
    this.#unconfirmed.get(process)?.end();
    this.#unconfirmed.delete(process);
  }

  /** How many writes arrived from a process. */
  writesOf(process: number): number {
    return this.arrived.get(process) ?? 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    this.#server.close();
    await once(this.#server, 'close');
  }
}
