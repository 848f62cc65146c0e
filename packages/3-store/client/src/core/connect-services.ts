import { onAbort } from '@flotilla/runtime';
import { AdminCaller } from '../admin/admin-caller.js';
import { clientClosed, CLUSTER_REPLACED } from '../client-errors.js';
import { type ClientOptions, clientSettings } from '../client-options.js';
import { ClusterView } from '../cluster-view/cluster-view.js';
import { reachCluster } from '../cluster-view/reach-cluster.js';
import { linkOptionsOf, NodeLinks } from '../connection/node-links.js';
import { RequestEngine } from '../request/request-engine.js';
import { BasicClient } from './basic-client.js';
import { ClientCore } from './client-core.js';
import { ClientServices } from './client-services.js';

/** Connects to a cluster. Rejects as `FlotillaClient.connect` does. */
export async function connectServices(options: ClientOptions): Promise<ClientServices> {
  const settings = clientSettings(options);
  const linkOptions = linkOptionsOf(options, settings);
  const { runtime, endpoints } = linkOptions;
  const links = new NodeLinks({
    ...linkOptions,
    endpointsOnly: settings.hasToken,
    changed: (link) => {
      view.schedule.linkChanged(link);
      if (link.isOpen) engine.linkOpened(link);
    },
  });
  const { attemptTimeoutMs } = settings;
  const view = new ClusterView({ links, endpoints, runtime, attemptTimeoutMs, learned: () => engine.mapLearned() });
  const engine = new RequestEngine({ view, runtime, settings });
  const parts = { runtime, settings, links, view, engine, endpoints };
  try {
    await reachCluster(parts, options.signal);
  } catch (error) {
    await links.close(clientClosed('connecting', 'definite'));
    throw error;
  }
  view.schedule.start();
  const admin = new AdminCaller({ ...settings, links, runtime, endpoints, addresses: () => view.addresses() });
  const clientOf = (services: ClientServices): BasicClient => new BasicClient(new ClientCore(services, {}));
  const services = new ClientServices({ ...parts, admin, clientOf });
  links.onClusterReplaced = () => {
    view.refresh();
    // It may have lost any lease, and given any lock to another client.
    services.coordination.kept.loseAll(CLUSTER_REPLACED);
  };
  return services;
}

/** Ends all that is open, and then the connections. Pending calls reject with `Shutdown`. */
export async function disconnect(services: ClientServices): Promise<void> {
  const { engine, links, view } = services.parts;
  await services.close();
  view.close();
  engine.close();
  await links.close(clientClosed('sending', 'unknown'));
}

/** Connects a client that has only the basic calls. It lasts until `closed` aborts. */
export async function connectBasicClient(options: ClientOptions, closed: AbortSignal): Promise<BasicClient> {
  const services = await connectServices(options);
  if (closed.aborted) await disconnect(services);
  else onAbort(closed, () => void disconnect(services));
  return new BasicClient(new ClientCore(services, {}));
}
