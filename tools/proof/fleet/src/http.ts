/** The answer to an HTTP request. */
export interface HttpAnswer {
  readonly status: number;
  readonly type: string;
  readonly text: string;
}

/** Nothing listens on the port, or the process ended during the request. */
const DOWN = new Set(['ECONNREFUSED', 'ECONNRESET', 'UND_ERR_SOCKET']);
/** The errors of Deno's `fetch` have no code. */
const DOWN_ON_DENO = /Connection re(fused|set)/;

/** A GET request on a new connection: one that is kept alive may lead to a process that was killed meanwhile. */
export async function get(url: string, timeoutMs = 30_000): Promise<HttpAnswer> {
  const response = await fetch(url, { headers: { connection: 'close' }, signal: AbortSignal.timeout(timeoutMs) });
  return { status: response.status, type: response.headers.get('content-type') ?? '', text: await response.text() };
}

/** Like `get`, but undefined while the server is down. Any other failure rejects. */
export async function getIfUp(url: string): Promise<HttpAnswer | undefined> {
  try {
    return await get(url);
  } catch (error) {
    const { code = '', message = '' } = ((error as Error).cause ?? {}) as Partial<NodeJS.ErrnoException>;
    if (DOWN.has(code) || DOWN_ON_DENO.test(message)) return undefined;
    throw error;
  }
}

/** Whether the server is up and answers 200. */
export async function answersOk(url: string): Promise<boolean> {
  return (await getIfUp(url))?.status === 200;
}
