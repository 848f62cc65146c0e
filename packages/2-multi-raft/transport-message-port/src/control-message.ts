import { isPort, type PortLike } from './port.js';

/** The messages between a context and its hub. `id` matches an answer to its question. */
export type ControlMessage =
  | { readonly kind: 'listen'; readonly id: number; readonly name: string }
  | { readonly kind: 'unlisten'; readonly name: string }
  | { readonly kind: 'connect'; readonly id: number; readonly name: string; readonly port: PortLike }
  /** From the hub: a port whose other end has dialled `name`. `from` is the hub's name for the dialling context. */
  | { readonly kind: 'dialled'; readonly name: string; readonly from: string; readonly port: PortLike }
  /** From the hub: whether the request succeeded. */
  | { readonly kind: 'answer'; readonly id: number; readonly done: boolean }
  /** From the hub: checks whether the context is alive. */
  | { readonly kind: 'ping' }
  | { readonly kind: 'pong' };

/** The message in `data`; undefined if it is not one, since a page can post anything. */
export function controlMessage(data: unknown): ControlMessage | undefined {
  if (typeof data !== 'object' || data === null || !('kind' in data)) return undefined;
  const { kind } = data;
  const id = 'id' in data && Number.isSafeInteger(data.id) ? Number(data.id) : undefined;
  const name = 'name' in data && typeof data.name === 'string' ? data.name : undefined;
  const port = 'port' in data && isPort(data.port) ? data.port : undefined;
  switch (kind) {
    case 'listen':
      return id === undefined || name === undefined ? undefined : { kind, id, name };
    case 'unlisten':
      return name === undefined ? undefined : { kind, name };
    case 'connect':
      return id === undefined || name === undefined || port === undefined ? undefined : { kind, id, name, port };
    case 'dialled':
      return name === undefined || port === undefined || !('from' in data)
        ? undefined
        : { kind, name, from: String(data.from), port };
    case 'answer':
      return id === undefined || !('done' in data) ? undefined : { kind, id, done: data.done === true };
    case 'ping':
    case 'pong':
      return { kind };
    default:
      return undefined;
  }
}
