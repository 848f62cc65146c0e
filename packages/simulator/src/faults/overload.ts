import { isFlotillaError } from '@flotilla/errors';
import { Prng } from '@flotilla/runtime/virtual';
import type { Connection, Handshake } from '@flotilla/transport';
import type { MessageSocket } from '@flotilla/transport/memory';
import { decodeRefusal, encodeHello, encodeRefusal, type Hello, WIRE_VERSIONS } from '@flotilla/wire';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import { activeFaults, undoFault } from './active/active-faults.js';
import type { Fault, FaultAction } from './fault.js';
import { chosen, drawAction, drawMachine, targetMachine } from './fault-builders.js';

const OUTSIDER = 'stranger';
const FLOOD_CONNECTIONS = 40;
/** The first bytes of a handshake: its kind and the magic number "FLOT". */
const HELLO_BEGINNING = [0x01, 0x46, 0x4c, 0x4f, 0x54];
const DIAL_TIMEOUT_MS = 10_000;
/** The lengths of a cluster id and an incarnation, in hexadecimal digits. */
const CLUSTER_ID_DIGITS = 32;
const INCARNATION_DIGITS = 16;

/** An outsider sends garbage: random bytes, oversized messages, or a broken handshake. */
export const garbageFrames: Fault = {
  kind: 'garbage-frames',
  family: 'overload',
  everyMs: 6_000,
  draw: drawAction({ target: drawMachine, lastsMs: [500, 5_000], amount: (prng) => prng.integer(1, 40) }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node?.running === undefined) return;
    const prng = new Prng(`garbage/${action.number}/${action.choice}`);
    connect(cluster, action, node.address, (socket) => {
      for (let sent = 0; sent < action.amount; sent++) socket.send(garbage(prng));
      activeFaults(cluster).tookEffect(action);
    });
  },
  heal: undoFault,
};

/** Opens many connections that stay silent. */
export const connectionFlood: Fault = {
  kind: 'connection-flood',
  family: 'overload',
  everyMs: 20_000,
  draw: drawAction({ target: drawMachine, lastsMs: [500, 10_000], amount: () => FLOOD_CONNECTIONS }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    if (node?.running === undefined) return;
    const sockets: MessageSocket[] = [];
    let over = false;
    for (let dialled = 0; dialled < action.amount; dialled++) {
      const opened = cluster.network.connectRaw(OUTSIDER, node.address).then((socket) => {
        if (over) return socket.destroy(new Error('the flood is over'));
        socket.attach({ message: () => undefined, sent: () => undefined, closed: () => undefined });
        sockets.push(socket);
        activeFaults(cluster).tookEffect(action);
      });
      cluster.background('connection flood', opened);
    }
    activeFaults(cluster).undoLater(action, () => {
      over = true;
      for (const socket of sockets) socket.destroy(new Error('the flood is over'));
    });
  },
  heal: undoFault,
};

/**
 * A node of another cluster, or one with a member's id and another disk, dials as a peer. Accepting it is a violation.
 */
export const foreignPeer: Fault = {
  kind: 'foreign-peer',
  family: 'overload',
  everyMs: 8_000,
  draw: drawAction({ target: drawMachine, amount: (prng) => prng.integer(0, 2) }),
  inject: (cluster, action) => {
    const node = targetMachine(cluster, action.target);
    const { running } = node ?? {};
    if (node === undefined || running === undefined || running.clusterId === undefined) return;
    const prng = new Prng(`foreign/${action.number}/${action.choice}`);
    const member = chosen(
      action,
      [...running.topology().nodes.keys()].filter((id) => id !== running.nodeId),
    );
    const isImpostor = action.amount === 1 && member !== undefined;
    const hello = helloOf({
      clusterId: isImpostor ? running.clusterId : hexOf(prng, CLUSTER_ID_DIGITS),
      nodeId: isImpostor ? member : 1 + prng.integer(0, 5),
      incarnation: hexOf(prng, INCARNATION_DIGITS),
    });
    cluster.background('foreign peer', dialAs(cluster, action, node.address, hello));
  },
};

async function dialAs(cluster: SimulatedCluster, action: FaultAction, address: string, hello: Hello): Promise<void> {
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
    reportAccepted(cluster, await transport.dial(address, { handshake, signal: timeout.signal }), hello);
  } catch (error) {
    if (isRefusal(error)) activeFaults(cluster).tookEffect(action);
    else cluster.story.note(`foreign peer: no answer: ${String(error)}`);
  } finally {
    timer.cancel();
    await transport.close();
  }
}

function reportAccepted(cluster: SimulatedCluster, connection: Connection, { nodeId, clusterId }: Hello): void {
  cluster.background('stranger', connection.close());
  const who = `node ${nodeId} of cluster ${clusterId}, whose identity is false`;
  cluster.crashed(new Error(`an outsider was accepted as a peer: ${who}`));
}

/** Whether the error came from the peer rather than the network. */
function isRefusal(error: unknown): boolean {
  return isFlotillaError(error) && ['WrongCluster', 'UnknownIncarnation', 'Unauthorized'].includes(error.code);
}

/** Dials without a handshake. The socket lasts until the action is undone, or the other side ends it. */
function connect(
  cluster: SimulatedCluster,
  action: FaultAction,
  address: string,
  use: (socket: MessageSocket) => void,
): void {
  let open: MessageSocket | undefined;
  let over = false;
  const dialled = cluster.network.connectRaw(OUTSIDER, address).then((socket) => {
    if (over) return socket.destroy(new Error('the fault is over'));
    open = socket;
    socket.attach({ message: () => undefined, sent: () => undefined, closed: () => undefined });
    use(socket);
  });
  cluster.background('stranger', dialled);
  activeFaults(cluster).undoLater(action, () => {
    over = true;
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
