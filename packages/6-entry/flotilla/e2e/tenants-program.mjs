// A member with tenants. Its argument is the options as JSON. The option `migrations` is how many of them this deploy
// has, and `furtherMigrations` follow them. The imports are static, since Deno would otherwise need the permission to
// read them.
import process from 'node:process';
import { replicateSqlite } from '../../../../dist/sqlite.js';
import * as code from './tenant-code.mjs';

const { migrations: count = 1, furtherMigrations = [], ...options } = JSON.parse(process.argv[2]);
const migrations = [...code.migrations.slice(0, count), ...furtherMigrations];
const member = await replicateSqlite({ ...code, migrations, ...options });
await member.ready();
console.log('ready');
// The process must then end by itself.
process.once('SIGTERM', () => void member.stop());
