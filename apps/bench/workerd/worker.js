// Durable Objects that do what the benchmark's tenants do. The callers run in the worker, as ours run in the members.
import { DurableObject } from 'cloudflare:workers';

export class Tenant extends DurableObject {
  create() {
    this.ctx.storage.sql.exec(this.env.SQL.schema);
    this.command(new Uint8Array(this.env.SQL.valueBytes).fill(1));
  }

  command(value) {
    this.ctx.storage.sql.exec(this.env.SQL.command, value);
  }

  query() {
    return this.ctx.storage.sql.exec(this.env.SQL.query).one();
  }
}

/** Answers with the number of calls that it has made. */
async function work({ kind, from, to, callers, ms }, { TENANTS, SQL }) {
  const tenant = (number) => TENANTS.getByName(`t${number}`);
  const one = to === from + 1 ? tenant(from) : undefined;
  const value = kind === 'command' ? new Uint8Array(SQL.valueBytes).fill(1) : undefined;
  const end = Date.now() + ms;
  let calls = 0;
  const create = async () => {
    while (from + calls < to) await tenant(from + calls++).create();
  };
  const load = async () => {
    while (Date.now() < end) {
      await (one ?? tenant(from + Math.floor(Math.random() * (to - from))))[kind](value);
      calls++;
    }
  };
  await Promise.all(Array.from({ length: callers }, kind === 'create' ? create : load));
  return calls;
}

export default {
  fetch: async (request, env) => Response.json(request.method === 'POST' ? await work(await request.json(), env) : 0),
};
