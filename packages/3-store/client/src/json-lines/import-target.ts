import type { ClientCore } from '../core/client-core.js';
import { withKeyspaceName } from '../keyspace/keyspace-name.js';
import type { KeyStore } from './lines-api.js';

/**
 * A named keyspace as the target of one import. All writes go to the keyspace that took the first. By its name, they
 * would create it again after a drop, and the import would count keys that are gone.
 *
 * @param open The keyspace with this name or id
 */
export function importTarget(core: ClientCore, name: string, open: (keyspace: string | number) => KeyStore): KeyStore {
  let store = open(name);
  let firstWrite: ReturnType<KeyStore['put']> | undefined;
  const rethrow = (error: unknown): never => {
    throw withKeyspaceName(error, name);
  };
  return {
    put(key, value, options = {}) {
      if (firstWrite !== undefined) return firstWrite.then(() => store.put(key, value, options).catch(rethrow));
      return (firstWrite = core.with({ keyspace: name }).run({
        name: 'put',
        options,
        send: ({ keyspace = name, ...others }) => (store = open(keyspace)).put(key, value, others),
      }));
    },
    delete: (selector, options) => store.delete(selector, options).catch(rethrow),
    scan: (selector, options) => store.scan(selector, options),
  };
}
