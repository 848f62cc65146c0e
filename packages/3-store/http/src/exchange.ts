/** A body must arrive within this time, in ms. */
export const BODY_MS = 10_000;
/** A reader that takes nothing for this long is disconnected, in ms. */
export const READER_MS = 30_000;

/** A request, whichever server received it. On Node, a `Request` and a `Response` would cost more than the call. */
export interface ApiRequest {
  readonly method: string;
  /** What precedes `/v1/` in the caller's URL. */
  readonly basePath: string;
  /** The rest of the path, and the query, still percent-encoded. */
  readonly target: string;
  /** The sender, for the log. */
  readonly address: string;
  /** Aborts when the sender has gone, or with an error when the server can wait no longer. */
  readonly signal: AbortSignal;
  /** Whether it has all rights if it shows no token. */
  isTrusted(): boolean;
  /** Set if other requests need no token here: a sentence that says which. */
  readonly whoIsTrusted?: string | undefined;
  /** @param name In lower case */
  header(name: string): string | undefined;
  /** Rejects with `bodyTooLarge`, or if the sender is too slow. */
  body(bytesMax: number): Promise<Uint8Array>;
  /** A body that is too large for memory. Only a server's own API has it. It fails as `body` does. */
  chunks?(bytesMax: number): AsyncIterable<Uint8Array>;
}

/** A body that is produced only as fast as it is read. */
export interface EventStream {
  /** A stream of events may end at any point. A file is of use only if it is whole. */
  readonly isFile?: boolean;
  /** Undefined at the end. Only a file rejects, which must cut the connection. */
  next(): Promise<string | Uint8Array | undefined>;
  close(): void;
}

export interface Reply {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly body: Uint8Array | string | EventStream | undefined;
  /** Only of a file, which can still fail while it is sent. */
  readonly routeId?: string;
}

/** No browser may run, frame, or keep what the API sends. */
export function reply(status: number, type: string, body: Reply['body']): Reply {
  const headers = {
    'content-type': type,
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    'content-security-policy': "default-src 'none'; sandbox",
  };
  return { status, headers, body };
}

export function jsonReply(value: unknown, status: number = 200): Reply {
  return reply(status, 'application/json', `${jsonLine(value)}\n`);
}

/** JSON that is one line for every reader. Those of Python also end a line at these three characters. */
export function jsonLine(value: unknown): string {
  const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(value).replaceAll(/[\u0085\u2028\u2029]/g, escaped);
}
