#!/usr/bin/env node
// The flotilla command. Committed as it is, so that npm links it before the first build; the program itself is built.

const deno = globalThis.Deno?.version.deno ?? '';
if (/^(1|2\.[0-7])\./.test(deno)) {
  console.error(`flotilla needs Deno 2.8 or newer; this is Deno ${deno}. Run "deno upgrade".`);
  globalThis.Deno.exit(1);
}
// Deno claims a version of Node too: Deno 2.8 claims 24.
if (deno === '' && Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(`flotilla needs Node 26 or newer; this is Node ${process.versions.node}.\n`);
  process.exit(1);
}
// A reload may come while the program loads. Without a listener it would end the server.
if (process.argv[2] === 'serve') process.on('SIGHUP', () => {});
try {
  // Named by a literal: so Deno knows the program before it starts, and needs no permission to read it.
  await import('../dist/main.js');
} catch (error) {
  if (error.code !== 'ERR_MODULE_NOT_FOUND' || !error.url?.endsWith('/dist/main.js')) throw error;
  process.stderr.write('flotilla is not built here: run "npm start" (or "npm run build") in the repository first.\n');
  process.exit(1);
}
