// Durable Objects that run the code of the guide's application.
import { DurableObject } from 'cloudflare:workers';
import { commands, kibOf, migrations, PEOPLE, queries } from '../src/tenants/team-code.ts';
import { workerWith } from './calls.js';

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

export default workerWith(() => 1 + Math.floor(Math.random() * PEOPLE));
