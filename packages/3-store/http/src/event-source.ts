import { type ApiRequest, type Reply, reply } from './exchange.js';

/** The statuses after which a watch may succeed later. */
const TEMPORARY: ReadonlySet<number> = new Set([429, 503, 504]);

/**
 * An `EventSource` closes for good on any status but 200 (HTML, section 9.2.3), so it gets a temporary failure as a
 * stream that ends. Callers with a token are not an `EventSource`. They keep the status, by which a proxy fails over.
 */
export function forEventSource(request: ApiRequest, answer: Reply): Reply {
  const isEventSource =
    TEMPORARY.has(answer.status) &&
    request.method === 'GET' &&
    request.header('accept') === 'text/event-stream' &&
    request.header('authorization') === undefined;
  if (!isEventSource) return answer;
  return reply(200, 'text/event-stream; charset=utf-8', `event: error\ndata: ${answer.body as string}\n`);
}
