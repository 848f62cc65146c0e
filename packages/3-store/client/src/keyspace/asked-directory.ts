import { FlotillaError, incompatibleVersion } from '@flotilla/errors/internal';
import { decodeJsonReply, encodeKeyspaceRequest } from '@flotilla/protocol/internal';
import type { ClusterView } from '../cluster-view/cluster-view.js';
import type { Entry } from './directory.js';

/** The directory for a client with a token, which may not read it. A server looks up the names that it is granted. */
export class AskedDirectory {
  readonly #view: ClusterView;

  constructor(view: ClusterView) {
    this.#view = view;
  }

  peek(name: string): Promise<Entry | undefined> {
    return this.#ask(name, false);
  }

  find(name: string): Promise<Entry | undefined> {
    return this.#ask(name, false);
  }

  async open(name: string): Promise<Entry> {
    const entry = await this.#ask(name, true);
    if (entry !== undefined) return entry;
    throw incompatibleVersion('a gateway', 'none', 'this server cannot create keyspaces for the holder of a token');
  }

  async #ask(name: string, create: boolean): Promise<Entry | undefined> {
    return (
      ((await this.#view.askAny(encodeKeyspaceRequest(name, create), decodeJsonReply)) as Entry | null) ?? undefined
    );
  }

  readonly list = (): Promise<never> => refuse('list keyspaces');
  readonly entries: () => Promise<never> = this.list;
  readonly drop = (): Promise<never> => refuse('drop keyspaces');
}

function refuse(action: string): Promise<never> {
  const message = `a token may not ${action}; that needs a certificate`;
  return Promise.reject(new FlotillaError('PermissionDenied', { message, details: { action } }));
}
