import type { NamedGrant } from './grant-command.js';

/** The server's own limit is 10 s; its answer says more than ours would (ms). */
const TIMEOUT_MS = 15_000;

/** The parameters of a request. Empty ones are sent too; undefined ones are not. */
export type Query = Readonly<Record<string, string | number | boolean | Uint8Array | undefined>>;

/** The parameter that names an instance or a tenant. */
export function keyQuery(key: string | null | undefined): Query {
  return typeof key === 'string' ? { key } : { noKey: true };
}

/** An error that the HTTP API has answered with. */
export class ApiError extends Error {
  readonly status: number;
  /** Whether the request is known to have changed nothing. */
  readonly isDefinite: boolean;
  /** The grant that the token lacks, if that is the reason. */
  readonly grant: NamedGrant | undefined;

  constructor(status: number, { message, outcome, details }: ErrorFields) {
    super(message);
    this.status = status;
    this.isDefinite = outcome === 'definite';
    this.grant = details?.grant === undefined ? undefined : (JSON.parse(details.grant) as NamedGrant);
  }
}

/** Calls the HTTP API of the server that sent this page, with the rights of a token or of this computer. */
export class ApiReader {
  /** When the last request has succeeded, in ms since 1970. */
  heardAtMs: number | undefined;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #refused: (error: ApiError) => void;

  /**
   * @param token - Empty for none
   * @param refused - Called whenever the server asks for a token, or for another one
   */
  constructor(token: string, refused: (error: ApiError) => void) {
    this.#refused = refused;
    this.#headers = token === '' ? {} : { authorization: `Bearer ${token}` };
  }

  /** Rejects with an ApiError, or with what `fetch` throws. */
  async get<Answer>(route: string, parameters: Query, signal: AbortSignal): Promise<Answer> {
    const timeout = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]);
    return (await (await this.#fetch(route, parameters, { signal: timeout })).json()) as Answer;
  }

  /** For an operator's step, which may take long. Rejects as `get` does. */
  send(
    method: 'GET' | 'PUT' | 'DELETE',
    route: string,
    parameters: Query,
    body: Blob | null = null,
  ): Promise<Response> {
    return this.#fetch(route, parameters, { method, body });
  }

  async #fetch(route: string, parameters: Query, request: RequestInit): Promise<Response> {
    const query = Object.entries(parameters).flatMap(([name, value]) =>
      value === undefined ? [] : [`${name}=${percentEncoded(value)}`],
    );
    const response = await fetch(`/v1/${route}?${query.join('&')}`, { ...request, headers: this.#headers });
    if (response.ok) {
      this.heardAtMs = Date.now();
      return response;
    }
    const text = await response.text();
    const isJson = response.headers.get('content-type')?.startsWith('application/json') === true;
    const error = new ApiError(
      response.status,
      isJson ? (JSON.parse(text) as { error: ErrorFields }).error : { message: text },
    );
    if (error.status === 401) this.#refused(error);
    throw error;
  }
}

/** Only the message is there if a proxy has answered. */
interface ErrorFields {
  readonly message: string;
  readonly outcome?: string;
  readonly details?: { readonly grant?: string };
}

function percentEncoded(value: string | number | boolean | Uint8Array): string {
  const bytes = typeof value === 'object' ? value : new TextEncoder().encode(String(value));
  return Array.from(bytes, (byte) => `%${byte.toString(16).padStart(2, '0')}`).join('');
}
