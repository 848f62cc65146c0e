import { ClusterNode, RequestId } from '@flotilla/cluster/internal';
import { notReady } from '@flotilla/errors/internal';
import type { Connection, Transport } from '@flotilla/transport';
import type { Application } from '../world/application.js';

/** The second byte of a request between peers has its kind. */
const KIND_AT = 1;

/** Turns off the rebuilds of stopped replicas, which have no setting: their requests for a snapshot reach no peer. */
export class RebuildSwitch {
  isOn = true;

  /** The same application, whose nodes obey this switch. */
  wrap(application: Application): Application {
    return {
      ...application,
      open: (life) => {
        const instance = application.open(life);
        return {
          ...instance,
          startNode: (options) => {
            for (const transport of options.transports) this.#patchTransport(transport);
            return instance.startNode?.(options) ?? ClusterNode.start(options);
          },
        };
      },
    };
  }

  #patchTransport(transport: Transport): void {
    const [listen, dial] = [transport.listen.bind(transport), transport.dial.bind(transport)];
    transport.listen = (address, options) =>
      listen(address, { ...options, accept: (connection) => options.accept(this.#patched(connection)) });
    transport.dial = (address, options) => dial(address, options).then((connection) => this.#patched(connection));
  }

  #patched(connection: Connection): Connection {
    const request = connection.request.bind(connection);
    connection.request = (body, options) =>
      this.isOn || body[KIND_AT] !== RequestId.SnapshotForRebuild
        ? request(body, options)
        : Promise.reject(notReady('rebuilds are turned off'));
    return connection;
  }
}
