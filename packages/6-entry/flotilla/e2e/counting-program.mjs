// A program around one form of server. It counts without a pause, and at SIGTERM stops while its calls are running.
// Arguments: the URL of the built package, the form, the address, and more options as JSON.
import { once } from 'node:events';
import { AsyncLocalStorage } from 'node:async_hooks';
import process from 'node:process';

const [flotilla, form, listen, json] = process.argv.slice(2);
const { defineMachine, replicate, serve } = await import(flotilla);
const { logs, ...options } = { folder: 'data', ...JSON.parse(json) };
if (logs) options.log = (line) => process.stdout.write(line);
const ofCluster = { ...options, listen, numGroups: 1 };
const tenant = new AsyncLocalStorage();

function next(total) {
  if (tenant.getStore() !== undefined) console.error('a command ran in the context of a call');
  return total + 1;
}

function counterOverBytes() {
  let total = 0;
  return {
    apply: (commands) => commands.map(() => new TextEncoder().encode(`${(total = next(total))}`)),
    snapshot() {
      const bytes = new TextEncoder().encode(`${total}`);
      return { read: () => ReadableStream.from([bytes]), release: () => undefined };
    },
    async restore(chunks) {
      for await (const chunk of chunks) total = numberIn(chunk);
    },
  };
}

const numberIn = (bytes) => Number(new TextDecoder().decode(bytes));

const FORMS = {
  async serve() {
    const server = await serve(ofCluster);
    const db = await server.client();
    return [server, () => db.add('total', 1)];
  },
  async typed() {
    const commands = { add: (state) => (state.total = next(state.total)) };
    const member = await replicate({
      ...ofCluster,
      machine: defineMachine({ initial: () => ({ total: 0 }), commands }),
    });
    return [member, () => member.of('total').add()];
  },
  async groups() {
    const member = await replicate({ ...ofCluster, machine: counterOverBytes });
    return [member, async () => numberIn(await member.call('total', Uint8Array.of(1)))];
  },
  async single() {
    const member = await replicate({ ...options, id: 1, members: { 1: listen }, machine: counterOverBytes() });
    return [member, async () => numberIn((await member.propose(Uint8Array.of(1))).result)];
  },
};

const signalled = once(process, 'SIGTERM');
const [server, add] = await tenant.run('the first request', FORMS[form]);
let total = await add();
while (!server.readiness().ready) await new Promise((resolve) => setTimeout(resolve, 10));
async function count() {
  for (;;) {
    const result = await add();
    total = Math.max(total, result);
  }
}
const callers = Promise.allSettled(Array.from({ length: 16 }, (_, name) => tenant.run(name, count)));
console.log(`counting from ${total}.`);

await signalled;
const stopped = server.stop();
const { ready } = server.readiness();
const endings = [...new Set((await callers).map(({ reason }) => `${reason.code} ${reason.outcome}`))];
await stopped;
console.log(JSON.stringify({ ready, endings, total }));
