// The HTTP routes: POST /counters/NAME increments a counter, and GET reads it. GET /counters lists all counters.
import { Buffer } from 'node:buffer';
import type { IncomingMessage, RequestListener } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { type BytesMember, isFlotillaError } from 'flotilla';

type Answer = [status: number, body: unknown];

export function routes(member: BytesMember): RequestListener {
  return (request, response) => {
    if (request.method === 'GET' && /^\/counters(\?|$)/.test(request.url ?? '')) {
      const prefix = new URLSearchParams(request.url?.slice('/counters'.length)).get('prefix') ?? '';
      response.setHeader('content-type', 'application/x-ndjson');
      // A failure breaks the connection, so that no client takes a part of the list for the whole.
      return void pipeline(lines(member, prefix), response).catch(logUnlessClosed);
    }
    void answer(member, request)
      .catch(failure)
      .then(([status, body]) => {
        response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
      });
  };
}

async function* lines(member: BytesMember, prefix: string): AsyncGenerator<string> {
  for await (const { key, value } of member.queryAll(Buffer.from(prefix))) {
    const [name, count] = [Buffer.from(key).toString(), Number(Buffer.from(value).toString())];
    yield `${JSON.stringify({ name, count })}\n`;
  }
}

function logUnlessClosed(error: NodeJS.ErrnoException): void {
  if (error.code !== 'ERR_STREAM_PREMATURE_CLOSE') console.error(error);
}

async function answer(member: BytesMember, { method, url = '' }: IncomingMessage): Promise<Answer> {
  if (url === '/ready') {
    const readiness = member.readiness();
    return [readiness.ready ? 200 : 503, readiness];
  }
  const [, encoded] = /^\/counters\/([^/?]+)$/.exec(url) ?? [];
  if (encoded === undefined) return [404, { error: 'try /counters/home' }];
  if (method !== 'POST' && method !== 'GET') return [405, { error: 'use POST or GET' }];
  const name = decodeURIComponent(encoded);
  const bytes = Buffer.from(name);
  // The first argument only selects the group. The engine sees the second.
  const count = method === 'POST' ? await member.call(name, bytes) : await member.query(name, bytes);
  return [200, { count: Number(Buffer.from(count).toString()) }];
}

function failure(error: unknown): Answer {
  if (error instanceof URIError || isFlotillaError(error, 'InvalidArgument')) return [400, { error: error.message }];
  // After the outcome `unknown`, the counter may have been incremented.
  if (isFlotillaError(error)) return [503, { error: error.code, outcome: error.outcome }];
  console.error(error);
  return [500, { error: 'Internal' }];
}
