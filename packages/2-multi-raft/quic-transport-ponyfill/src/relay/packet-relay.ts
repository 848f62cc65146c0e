import { once } from 'node:events';
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import type { PeerAddress } from '../session.js';
import { FlowTable } from './flow-table.js';
import {
  type ForwardOptions,
  forwardPackets,
  type HostFacts,
  type RelayAnswer,
  type RelayQuestion,
  type RelayRequest,
} from './forward-packets.js';
import { hostFacts } from './host-facts.js';

interface DenoPermissions {
  querySync(permission: { readonly name: string; readonly kind?: string }): { readonly state: string };
}

/** Whether the library's listener for an IP address gets a relay. Only Linux has a loopback address for each client. */
export function usesRelay(address: string): boolean {
  if (process.platform !== 'linux') return false;
  const { Deno: deno } = globalThis as { readonly Deno?: { readonly permissions: DenoPermissions } };
  // Deno checks the destination of each packet.
  const needed = [{ name: 'net' }, ...(isLoopback(address) ? [] : [{ name: 'sys', kind: 'networkInterfaces' }])];
  return deno === undefined || needed.every((permission) => deno.permissions.querySync(permission).state === 'granted');
}

function isLoopback(address: string): boolean {
  return address === '::1' || address.startsWith('127.');
}

/** Resolves to the aliases whose handshakes must not be answered. Never rejects. */
type TaintedAliases = (only: RelayQuestion['only']) => Promise<readonly string[]>;

/**
 * Owns the public port of a listener, and forwards its packets to the library on loopback. On its own, the library
 * sends packets of 16 kB in IP fragments, answers from the wrong address on a wildcard socket, and can give a new
 * client the bytes of an earlier one (docs/internals/quic.md).
 */
export class PacketRelay {
  readonly #forwarder: Worker | MessagePort;
  /** The requests that wait for their answers, in order. */
  readonly #waiting: ((answer: RelayAnswer) => void)[] = [];
  #isClosed = false;

  private constructor(forwarder: Worker | MessagePort, tainted: TaintedAliases) {
    this.#forwarder = forwarder;
    forwarder.on('message', (message: RelayAnswer | RelayQuestion) => {
      if (!('type' in message)) return this.#waiting.shift()?.(message);
      void tainted(message.only).then((aliases) => this.#ask({ type: 'answer-handshakes', except: aliases }));
    });
  }

  static async start(addresses: ForwardOptions, tainted: TaintedAliases): Promise<PacketRelay> {
    const options = { ...addresses, ...hostFacts(), isLoopback: isLoopback(addresses.front.hostname) };
    // A permission may forbid threads, or a bundler may have put calls of its helpers into the source text.
    return new PacketRelay(await inThread(options).catch(() => inThisThread(options)), tainted);
  }

  /** Binds the public port. @throws with the message of the system */
  async bind(): Promise<PeerAddress> {
    const { address, error } = await this.#ask({ type: 'bind' });
    if (address === undefined) throw new Error(error);
    return address;
  }

  /**
   * Keeps the flow of a new session until that has ended.
   *
   * @param alias The address of the client as the library sees it
   * @returns its real address; undefined if it did not come through this relay
   */
  async hold(alias: string, ended: Promise<unknown>): Promise<PeerAddress | undefined> {
    const { address } = await this.#ask({ type: 'hold', alias });
    if (address === undefined) return undefined;
    void ended.then(() => this.#ask({ type: 'release', alias }));
    return { hostname: address.hostname, port: address.port };
  }

  /** Resolves when the port is free. */
  async close(): Promise<void> {
    const closed = this.#ask({ type: 'close' });
    this.#isClosed = true;
    await closed;
    if (this.#forwarder instanceof Worker) await this.#forwarder.terminate();
    else this.#forwarder.close();
  }

  #ask(request: RelayRequest): Promise<RelayAnswer> {
    if (this.#isClosed) return Promise.resolve({});
    this.#forwarder.postMessage(request, []);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }
}

/**
 * Node reads at most 32 packets from a socket in a turn of its event loop, so a busy program would starve its
 * connections. The thread starts from source text, because a bundled program has no file for it.
 */
async function inThread(options: ForwardOptions & HostFacts): Promise<Worker> {
  const source = `
    const { parentPort, workerData } = process.getBuiltinModule('node:worker_threads');
    (${String(forwardPackets)})(parentPort, workerData, ${String(FlowTable)});
    parentPort.postMessage('started');`;
  // Without the program's flags and variables, the thread does not load its preloaded modules again.
  const worker = new Worker(source, { eval: true, workerData: options, execArgv: [], env: {} });
  await once(worker, 'message');
  return worker;
}

function inThisThread(options: ForwardOptions & HostFacts): MessagePort {
  const { port1, port2 } = new MessageChannel();
  forwardPackets(port1, options, FlowTable);
  return port2;
}
