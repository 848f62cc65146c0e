/**
 * The part of MessagePort that is used here. It exists in pages, workers, iframes, Node and Deno. A
 * DedicatedWorkerGlobalScope, a Worker and a window of another origin have it too, except for `close`.
 */
export interface PortLike {
  /** Called with `{ data }`. Messages that arrive before it is set are kept. */
  onmessage: ((event: never) => void) | null;
  postMessage(message: unknown, transfer?: readonly object[]): void;
  close(): void;
  /** `close`: the other side is gone. Not all runtimes report this. */
  addEventListener?(type: 'close', listener: () => void): void;
}

declare const MessageChannel: new () => { readonly port1: PortLike; readonly port2: PortLike };

/** Creates two connected ports. */
export function newPortPair(): readonly [PortLike, PortLike] {
  const { port1, port2 } = new MessageChannel();
  return [port1, port2];
}

/** Whether a received value can be used as a port. */
export function isPort(value: unknown): value is PortLike {
  return typeof value === 'object' && value !== null && 'postMessage' in value && 'close' in value;
}

/** The argument of a port's listener. */
export interface PortMessage {
  readonly data: unknown;
}
