// A member with tenants. Arguments: the URL of the built entry point, and options as JSON. The option `migrations` is
// how many of them this deploy has.
import process from 'node:process';
import * as code from './tenant-code.mjs';

const [entry, json] = process.argv.slice(2);
const { replicateSqlite } = await import(entry);
const { migrations = 1, ...options } = JSON.parse(json);
const module = new URL('tenant-code.mjs', import.meta.url);
const member = await replicateSqlite({ ...code, module, migrations: code.migrations.slice(0, migrations), ...options });
await member.ready();
console.log('ready');
// The process must then end by itself.
process.once('SIGTERM', () => void member.stop());
