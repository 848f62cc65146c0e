import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { FlotillaClient } from '@flotilla/client';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Transport } from '@flotilla/transport';
import { webSocketTransport } from '@flotilla/transport-ws';

/** The servers and the client of one build. A first write depends on both. */
export interface Build {
  /** The `flotilla` command; undefined for this build. */
  readonly program: string | undefined;
  /** @param route Replaces each address that the client dials */
  connect(endpoints: readonly string[], route?: (address: string) => string): Promise<FlotillaClient>;
}

const OWN_MODULES = { FlotillaClient, systemRuntime, webSocketTransport };

export const THIS_BUILD: Build = { program: undefined, connect: connectWith(OWN_MODULES) };

/** @param clone The folder of a clone that is built */
export async function buildIn(clone: string): Promise<Build> {
  const folder = resolve(clone);
  const files = ['client/dist/index.js', 'runtime/dist/system.js', 'transport-ws/dist/index.js'];
  const loaded = await Promise.all(
    files.map((file): Promise<object> => import(pathToFileURL(join(folder, 'node_modules/@flotilla', file)).href)),
  );
  return {
    program: join(folder, 'apps/server/bin/flotilla.js'),
    connect: connectWith(Object.assign({}, ...loaded) as typeof OWN_MODULES),
  };
}

function connectWith(modules: typeof OWN_MODULES): Build['connect'] {
  return (endpoints, route = (address) => address) => {
    const direct = modules.webSocketTransport({ runtime: modules.systemRuntime });
    const routed: Transport = {
      schemes: direct.schemes,
      listen: (address, options) => direct.listen(address, options),
      dial: (address, options) => direct.dial(route(address), options),
      close: () => direct.close(),
      [Symbol.asyncDispose]: () => direct.close(),
    };
    return modules.FlotillaClient.connect({ endpoints, transports: [routed], closeTransports: true });
  };
}
