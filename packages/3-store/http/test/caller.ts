type Handler = (request: Request) => Promise<Response>;
type Headers = Record<string, string>;

/** The fields of all answers that the tests read. */
interface Json {
  readonly error: { readonly code: string; readonly message: string; readonly outcome: string };
  readonly lock: string;
  readonly token: number;
  readonly cursor: string;
  readonly revision: number;
}

/** Calls a handler with lines such as `PUT /kv/a`. */
export class Caller {
  readonly #handler: Handler;
  readonly #headers: Headers;

  constructor(handler: Handler, headers: Headers = {}) {
    this.#handler = handler;
    this.#headers = headers;
  }

  with(headers: Headers): Caller {
    return new Caller(this.#handler, { ...this.#headers, ...headers });
  }

  fetch(line: string, body?: string | Uint8Array | ReadableStream): Promise<Response> {
    const [method, path] = line.split(' ');
    const init = { method, headers: this.#headers, body, duplex: 'half' } as RequestInit;
    return this.#handler(new Request(`http://localhost/v1${path}`, init));
  }

  async text(line: string, body?: string | Uint8Array): Promise<string> {
    return (await (await this.fetch(line, body)).text()).trimEnd();
  }

  async json(line: string, body?: object | number): Promise<Json> {
    return JSON.parse(await this.text(line, JSON.stringify(body))) as Json;
  }

  /** The status, and the code of an error. */
  async verdict(line: string, body?: string | Uint8Array | ReadableStream): Promise<string> {
    const response = await this.fetch(line, body);
    if (response.status >= 400) return `${response.status} ${((await response.json()) as Json).error.code}`;
    await response.body?.cancel();
    return String(response.status);
  }
}

export interface SentEvent {
  readonly event?: string;
  readonly id?: string;
  readonly data?: string;
  /** A comment. */
  readonly ''?: string;
}

export async function* eventsOf({ body }: Response): AsyncGenerator<SentEvent, undefined> {
  for await (const chunk of body as unknown as AsyncIterable<Uint8Array>) {
    for (const block of new TextDecoder().decode(chunk).trimEnd().split('\n\n')) {
      yield Object.fromEntries(block.split('\n').map((line) => line.split(/: (.*)/))) as SentEvent;
    }
  }
}

export async function allEvents(response: Promise<Response>): Promise<SentEvent[]> {
  const all = [];
  for await (const event of eventsOf(await response)) all.push(event);
  return all;
}
