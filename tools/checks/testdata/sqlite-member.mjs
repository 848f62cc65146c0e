// A member of a SQLite group. It runs each line of its input as a command, and prints the texts of the table or the
// code of the error. Arguments: the URL of the built entry point, and options as JSON.
import process from 'node:process';
import { createInterface } from 'node:readline';
const { replicateSqlite } = await import(process.argv[2]);
const member = await replicateSqlite({
  ...JSON.parse(process.argv[3]),
  migrations: ['CREATE TABLE t (text TEXT)'],
  commands: { run: (db, sql) => (db.exec(sql), db.prepare('SELECT text FROM t').all().map(({ text }) => text)) },
  onFailed: (error) => console.log('failed ' + error.message),
});
for await (const sql of createInterface({ input: process.stdin })) {
  const answer = await member.with({ timeoutMs: 60_000 }).commands.run(sql).catch((error) => error.code);
  console.log('answer ' + JSON.stringify(answer));
}
