// The page's own member: the same core as in the servers, with IndexedDB as its disk.
import { FlotillaClient } from '@flotilla/client';
import type { ClusterNode } from '@flotilla/cluster';
import { startKvNode } from '@flotilla/kv/endpoint';
import { systemRuntime as runtime } from '@flotilla/runtime/system';
import { openBrowserStorage } from '@flotilla/storage-browser';
import type { Transport } from '@flotilla/transport';
import { certificateProof } from '@flotilla/transport/proof';
import { hubRendezvous, messagePortTransport, PortHub } from '@flotilla/transport-message-port';
import { quicTransport } from '@flotilla/transport-quic';
import { webSocketTransport } from '@flotilla/transport-ws';
import type { PageSettings } from './servers.ts';

const OWN_ADDRESS = 'port://page';

/** Joins the servers as a learner. `replica` is a client of this page's own member, and needs no server. */
export async function joinCluster(
  settings: PageSettings,
  database: string,
): Promise<{ node: ClusterNode; replica: FlotillaClient }> {
  const hub = new PortHub({ runtime });
  const inPage = (): Transport => messagePortTransport({ runtime, rendezvous: hubRendezvous(hub.link().port) });
  const { node } = await startKvNode({
    config: {
      nodeName: 'page',
      listen: [OWN_ADDRESS],
      // Servers cannot dial a page, and a tab may close at any moment. So it dials them, and never votes.
      advertise: [],
      seeds: settings.seeds,
      voter: false,
      learnerGroups: [1, 2],
    },
    storage: await openBrowserStorage({ name: database, runtime }),
    transports: [toServers(settings), inPage()],
  });
  await node.whenReady();
  return { node, replica: await FlotillaClient.connect({ endpoints: [OWN_ADDRESS], transports: [inPage()] }) };
}

export function toServers({ tls }: PageSettings): Transport {
  if (tls === undefined) return webSocketTransport({ runtime });
  if (!('WebTransport' in globalThis))
    throw new Error('This browser lacks WebTransport. Run: npm run three-runtimes -- --websocket');
  const hash = Uint8Array.from(tls.serverHash.split(':'), (byte) => Number.parseInt(byte, 16));
  const proof = certificateProof({ certificate: tls.certificate, key: tls.key });
  return quicTransport({ runtime, serverCertificateHashes: [hash], proof });
}
