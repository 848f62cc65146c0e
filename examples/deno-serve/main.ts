// A box office. README.md says how to run it.
import { parseArgs } from 'node:util';
import { isFlotillaError, replicate } from 'flotilla';
import { show } from './show.ts';

const { values: flags } = parseArgs({
  options: {
    port: { type: 'string', default: '8501' },
    folder: { type: 'string', default: 'data/1' },
    listen: { type: 'string', default: 'ws://127.0.0.1:7501' },
    seeds: { type: 'string' },
  },
});
const { folder, listen, seeds } = flags;
const member = await replicate({
  machine: show,
  folder,
  listen,
  ...(seeds !== undefined && { seeds: seeds.split(',') }),
});

async function answer(request: Request): Promise<Response> {
  const { pathname, searchParams } = new URL(request.url);
  const [, name, seat] = /^\/shows\/([\w-]+)(?:\/(\w+))?$/.exec(pathname) ?? [];
  if (name === undefined) return new Response('try /shows/hamlet\n', { status: 404 });
  const seats = member.of(name);
  if (request.method === 'GET' && seat === undefined) {
    return searchParams.has('follow') ? changes(name) : Response.json(await seats.bookings());
  }
  if (request.method === 'PUT' && seat !== undefined) {
    return Response.json(await seats.book(seat, await request.text()), { status: 201 });
  }
  if (request.method === 'DELETE') {
    const existed = await (seat === undefined ? member.remove(name) : seats.cancel(seat));
    return new Response(null, { status: existed ? 204 : 404 });
  }
  return new Response(null, { status: 405 });
}

const stopping = new AbortController();

/** The taken seats as server-sent events: now, and after each change at any member. */
function changes(name: string): Response {
  const left = new AbortController();
  const signal = AbortSignal.any([left.signal, stopping.signal]);
  const states = member.follow(name, { signal })[Symbol.asyncIterator]();
  const events = new ReadableStream<string>({
    async pull(stream) {
      const next = await states.next().catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
      if (left.signal.aborted) return;
      if (next === undefined || next.done === true) stream.close();
      else stream.enqueue(`data: ${JSON.stringify([...next.value.seats.keys()])}\n\n`);
    },
    cancel: () => left.abort(),
  });
  return new Response(events.pipeThrough(new TextEncoderStream()), {
    headers: { 'content-type': 'text/event-stream' },
  });
}

function onError(error: unknown): Response {
  if (error instanceof Error && error.name === 'SeatTaken') return new Response(`${error.message}\n`, { status: 409 });
  console.error(error);
  return new Response(null, { status: isFlotillaError(error) ? 503 : 500 });
}

const server = Deno.serve({ hostname: '127.0.0.1', port: Number(flags.port), onError }, answer);
await new Promise<void>((resolve) => {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) Deno.addSignalListener(signal, resolve);
});
stopping.abort();
// A page that has stopped reading would hold up the server for ever.
await Promise.race([server.shutdown(), new Promise((resolve) => setTimeout(resolve, 10_000))]);
await member.stop();
Deno.exit();
