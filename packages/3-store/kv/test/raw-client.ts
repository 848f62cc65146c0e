import { connectionClosed } from '@flotilla/errors/internal';
import {
  answerOf,
  ClientFrameWriter,
  type ClusterMap,
  type CommandAnswer,
  type Consistency,
  decodeAnswer,
  decodeClusterMap,
  decodeReply,
  encodeMapRequest,
  readServerFrame,
  type ServerMessage,
  type WatchMessage,
} from '@flotilla/protocol/internal';
import type { VirtualRuntime } from '@flotilla/runtime/virtual';
import type { Connection } from '@flotilla/transport';
import { ClientCapability, decodeRefusal, encodeHello, encodeRefusal, WIRE_VERSIONS } from '@flotilla/wire/internal';
import type { KvWorld, KvWorldNode } from './kv-world.js';

interface Pending {
  resolve(message: ServerMessage): void;
  reject(error: Error): void;
}

/** A minimal client: one connection per node, no retries, no redirects. */
export class RawClient {
  readonly runtime: VirtualRuntime;
  readonly name: string;
  readonly #world: KvWorld;
  readonly #connections = new Map<string, Connection>();
  readonly #pending = new Map<number, Pending>();
  /** The ids of the requests on each node's connection. */
  readonly #sent = new Map<string, Set<number>>();
  readonly watches = new Map<number, (message: ServerMessage) => void>();
  #nextId = 1;

  constructor(world: KvWorld) {
    this.#world = world;
    this.name = world.nextClientName();
    this.runtime = world.virtual.createRuntime();
  }

  async connection(node: KvWorldNode): Promise<Connection> {
    const known = this.#connections.get(node.name);
    if (known !== undefined) return known;
    const transport = this.#world.network.transport(this.name, { runtime: this.runtime });
    const hello = encodeHello({
      role: 'client',
      versions: WIRE_VERSIONS,
      clusterId: undefined,
      nodeId: 0,
      incarnation: undefined,
      clusterEpoch: 0,
      hostEpoch: 0,
      addresses: [],
      capabilities: [0, ClientCapability.backsUpDatabases],
    });
    const handshake = {
      hello: () => hello,
      verify: () => undefined,
      refusal: encodeRefusal,
      refused: (bytes: Uint8Array) => decodeRefusal(bytes),
    };
    const connection = await transport.dial(node.address, { handshake });
    const sent = new Set<number>();
    this.#sent.set(node.name, sent);
    connection.attach({
      frames: (frames) => {
        for (const frame of frames) readServerFrame(frame, (message) => this.#receive(message));
      },
      request: () => Promise.reject(new Error('clients serve nothing')),
      stream: (stream) => stream.abort(new Error('clients serve nothing')),
      drained: () => undefined,
      closed: () => {
        this.#connections.delete(node.name);
        for (const id of sent) {
          this.#pending.get(id)?.reject(connectionClosed(node.address, node.name));
          this.#pending.delete(id);
        }
      },
    });
    this.#connections.set(node.name, connection);
    return connection;
  }

  #receive(message: ServerMessage): void {
    if (message.kind !== 'answer') return this.watches.get(message.id)?.(message);
    this.#pending.get(message.id)?.resolve(message);
    this.#pending.delete(message.id);
  }

  async #request(
    node: KvWorldNode,
    write: (writer: ClientFrameWriter, id: number) => void,
  ): Promise<CommandAnswer | undefined> {
    const connection = await this.connection(node);
    const id = this.#nextId++;
    const writer = new ClientFrameWriter();
    write(writer, id);
    const message = await new Promise<ServerMessage>((resolve, reject) => {
      this.#pending.set(id, { resolve, reject });
      this.#sent.get(node.name)?.add(id);
      if (!connection.sendFrame(writer.take()!)) reject(new Error('the queue is full'));
    });
    if (message.kind !== 'answer') throw new Error(message.kind);
    const body = answerOf(message.body);
    return body.length === 0 ? undefined : decodeAnswer(body);
  }

  /** Proposes at a node; the answer is undefined for commands that open or close a session. */
  propose(node: KvWorldNode, group: number, envelope: Uint8Array): Promise<CommandAnswer | undefined> {
    return this.#request(node, (writer, id) => writer.propose(id, group, envelope));
  }

  async read(node: KvWorldNode, group: number, consistency: Consistency, command: Uint8Array): Promise<CommandAnswer> {
    const answer = await this.#request(node, (writer, id) => writer.read(id, group, consistency, command));
    if (answer === undefined) throw new Error('a read without an answer');
    return answer;
  }

  async watch(
    node: KvWorldNode,
    message: Omit<WatchMessage, 'kind' | 'id'>,
    onMessage: (message: ServerMessage) => void,
  ): Promise<number> {
    const connection = await this.connection(node);
    const id = this.#nextId++;
    this.watches.set(id, onMessage);
    const writer = new ClientFrameWriter();
    writer.watch({ id, ...message });
    connection.sendFrame(writer.take()!);
    return id;
  }

  async map(node: KvWorldNode): Promise<ClusterMap> {
    const connection = await this.connection(node);
    return decodeClusterMap(decodeReply(await connection.request(encodeMapRequest())));
  }
}
