// Durable Objects that do what the benchmark's tenants do.
import { DurableObject } from 'cloudflare:workers';
import { workerWith } from './calls.js';

export class Tenant extends DurableObject {
  create() {
    this.ctx.storage.sql.exec(this.env.SETTINGS.schema);
    this.command(new Uint8Array(this.env.SETTINGS.valueBytes).fill(1));
  }

  command(value) {
    this.ctx.storage.sql.exec(this.env.SETTINGS.command, value);
  }

  query() {
    return this.ctx.storage.sql.exec(this.env.SETTINGS.query).one();
  }
}

export default workerWith((kind, env) =>
  kind === 'command' ? new Uint8Array(env.SETTINGS.valueBytes).fill(1) : undefined,
);
