import { isFlotillaError } from '@flotilla/errors';
import type { Prng } from '@flotilla/runtime/virtual';
import type { Handshake } from '@flotilla/transport';
import type { MessageSocket } from '@flotilla/transport/memory';
import { decodeRefusal, encodeHello, encodeRefusal, type Hello, WIRE_VERSIONS } from '@flotilla/wire/internal';
import { isListening, computerFault } from './define-fault.js';
import type { Fault } from './fault.js';
import type { Injection } from './injection.js';

const OUTSIDER = 'stranger';
const FLOOD_CONNECTIONS = 40;
/** The first bytes of a handshake: its kind and the magic number "FLOT". */
const HELLO_BEGINNING = [0x01, 0x46, 0x4c, 0x4f, 0x54];
const DIAL_TIMEOUT_MS = 10_000;
/** The lengths of a cluster id and an incarnation, in hexadecimal digits. */
const CLUSTER_ID_DIGITS = 32;
const INCARNATION_DIGITS = 16;

export const OVERLOAD_FAULTS: readonly Fault[] = [
  // An outsider sends garbage: random bytes, oversized messages, or a broken handshake.
  computerFault({
    kind: 'garbage-frames',
    family: 'overload',
    everyMs: 6_000,
    lastsMs: [500, 5_000],
    amount: (prng) => prng.integer(1, 40),
    when: isListening,
    inject: (fault, { address }) => {
      const prng = fault.prng('garbage');
      connect(fault, address, (socket) => {
        for (let sent = 0; sent < fault.action.amount; sent++) socket.send(garbage(prng));
      });
    },
  }),
  // Opens many connections that stay silent.
  computerFault({
    kind: 'connection-flood',
    family: 'overload',
    everyMs: 20_000,
    lastsMs: [500, 10_000],
    amount: () => FLOOD_CONNECTIONS,
    when: isListening,
    inject: (fault, { address }) => {
      for (let dialled = 0; dialled < fault.action.amount; dialled++) connect(fault, address);
    },
  }),
  // A node of another cluster, or one with a member's id and another disk, dials as a peer. It must be refused.
  computerFault({
    kind: 'foreign-peer',
    family: 'overload',
    everyMs: 8_000,
    amount: (prng) => prng.integer(0, 2),
    inject: (fault, { running, address }) => {
      if (running?.clusterId === undefined) return;
      const prng = fault.prng('foreign');
      const member = fault.choose([...running.topology().nodes.keys()].filter((id) => id !== running.nodeId));
      const isImpostor = fault.action.amount === 1 && member !== undefined;
      const hello = helloOf({
        clusterId: isImpostor ? running.clusterId : hexOf(prng, CLUSTER_ID_DIGITS),
        nodeId: isImpostor ? member : 1 + prng.integer(0, 5),
        incarnation: hexOf(prng, INCARNATION_DIGITS),
      });
      fault.cluster.background('foreign peer', dialAs(fault, address, hello));
    },
  }),
];

async function dialAs({ cluster, tookEffect }: Injection, address: string, hello: Hello): Promise<void> {
  const bytes = encodeHello(hello);
  const handshake: Handshake = {
    hello: () => bytes,
    verify: () => undefined,
    refusal: encodeRefusal,
    refused: (refusal) => decodeRefusal(refusal),
  };
  const transport = cluster.network.transport(OUTSIDER, { runtime: cluster.director });
  const timeout = new AbortController();
  const timer = cluster.director.setTimer(DIAL_TIMEOUT_MS, () => timeout.abort(new Error('no answer')));
  try {
    const connection = await transport.dial(address, { handshake, signal: timeout.signal });
    cluster.background('stranger', connection.close());
    const identity = `node ${hello.nodeId} of cluster ${hello.clusterId}, whose identity is false`;
    cluster.crashed(new Error(`an outsider was accepted as a peer: ${identity}`));
  } catch (error) {
    if (isRefusal(error)) tookEffect();
    else cluster.story.note(`foreign peer: no answer: ${String(error)}`);
  } finally {
    timer.cancel();
    await transport.close();
  }
}

/** Whether the error came from the peer rather than the network. */
function isRefusal(error: unknown): boolean {
  return isFlotillaError(error) && ['WrongCluster', 'UnknownIncarnation', 'Unauthorized'].includes(error.code);
}

/** Dials without a handshake. The socket lasts until the action is undone, or the other side ends it. */
function connect(fault: Injection, address: string, use?: (socket: MessageSocket) => void): void {
  let open: MessageSocket | undefined;
  let isOver = false;
  const dialled = fault.cluster.network.connectRaw(OUTSIDER, address).then((socket) => {
    if (isOver) return socket.destroy(new Error('the fault is over'));
    open = socket;
    socket.attach({ message: () => undefined, sent: () => undefined, closed: () => undefined });
    use?.(socket);
    fault.tookEffect();
  });
  fault.cluster.background('stranger', dialled);
  fault.onHeal(() => {
    isOver = true;
    open?.destroy(new Error('the fault is over'));
  });
}

/** Random bytes, sometimes with a valid prefix so that they get further into the parser. */
function garbage(prng: Prng): Uint8Array {
  switch (prng.integer(0, 4)) {
    case 0:
      return prng.bytes(prng.integer(0, 2_000));
    case 1:
      return prng.bytes(100_000);
    case 2:
      return Uint8Array.from([...HELLO_BEGINNING, ...prng.bytes(prng.integer(0, 300))]);
    default:
      return Uint8Array.from([prng.integer(0, 64), ...prng.bytes(prng.integer(0, 64))]);
  }
}

function helloOf(who: Pick<Hello, 'clusterId' | 'nodeId' | 'incarnation'>): Hello {
  return {
    role: 'peer',
    versions: WIRE_VERSIONS,
    clusterEpoch: 0,
    hostEpoch: 1,
    addresses: [`mem://${OUTSIDER}:1`],
    capabilities: [],
    ...who,
  };
}

function hexOf(prng: Prng, digits: number): string {
  return Array.from({ length: digits }, () => prng.integer(0, 16).toString(16)).join('');
}
