// Durable Objects that run the code of the guide's application.
import { DurableObject } from 'cloudflare:workers';
import { commands, kibOf, migrations, PEOPLE, queries } from '../src/tenants/team-code.ts';

export class Tenant extends DurableObject {
  create(number) {
    this.ctx.storage.sql.exec(migrations[0]);
    commands.fill(this.#db(), kibOf(number, this.env.SETTINGS.kib));
  }

  command(person) {
    return commands.add(this.#db(), person);
  }

  query(person) {
    return queries.list(this.#db(), person);
  }

  #db() {
    return { sql: this.ctx.storage.sql, now: Date.now() };
  }
}

/** Resolves to the number of calls that it has made. The callers run in the worker, as ours run in the members. */
async function work({ kind, from, to, callers, ms }, env) {
  const tenant = (number) => env.TENANTS.getByName(`t${number}`);
  const random = (count) => Math.floor(Math.random() * count);
  const end = Date.now() + ms;
  let calls = 0;
  const create = async () => {
    for (let number; (number = from + calls) < to;) {
      calls++;
      await tenant(number).create(number);
    }
  };
  const load = async () => {
    while (Date.now() < end) {
      await tenant(from + random(to - from))[kind](1 + random(PEOPLE));
      calls++;
    }
  };
  await Promise.all(Array.from({ length: callers }, kind === 'create' ? create : load));
  return calls;
}

export default {
  fetch: async (request, env) => Response.json(request.method === 'POST' ? await work(await request.json(), env) : 0),
};
