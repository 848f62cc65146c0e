/** The messages on a BroadcastChannel. `from` and `to` are ids of rendezvous; the dialler chose `connection`. */
export type BroadcastMessage =
  /** To all: this context claims the name, unless another one denies it. */
  | { readonly kind: 'claim'; readonly from: string; readonly name: string }
  | { readonly kind: 'taken'; readonly from: string; readonly to: string; readonly name: string }
  /** To all: the listener on this name should answer. */
  | { readonly kind: 'connect'; readonly from: string; readonly name: string; readonly connection: string }
  | { readonly kind: 'connected'; readonly from: string; readonly to: string; readonly connection: string }
  | {
      readonly kind: 'data';
      readonly from: string;
      readonly to: string;
      readonly connection: string;
      readonly data: unknown;
    }
  | { readonly kind: 'gone'; readonly from: string; readonly to: string; readonly connection: string };

/** The message in `data`; undefined if it is not one, since any script of the origin can post to the channel. */
export function broadcastMessage(data: unknown): BroadcastMessage | undefined {
  if (typeof data !== 'object' || data === null) return undefined;
  const fields = data as Readonly<Record<string, unknown>>;
  const { kind, from, to, name, connection } = fields;
  if (typeof from !== 'string') return undefined;
  switch (kind) {
    case 'claim':
      return typeof name === 'string' ? { kind, from, name } : undefined;
    case 'taken':
      return typeof name === 'string' && typeof to === 'string' ? { kind, from, to, name } : undefined;
    case 'connect':
      return typeof name === 'string' && typeof connection === 'string' ? { kind, from, name, connection } : undefined;
    case 'connected':
    case 'gone':
      return typeof connection === 'string' && typeof to === 'string' ? { kind, from, to, connection } : undefined;
    case 'data':
      return typeof connection === 'string' && typeof to === 'string'
        ? { kind, from, to, connection, data: fields['data'] }
        : undefined;
    default:
      return undefined;
  }
}
