// Puts the code of the tenants' threads into the built package as text, so that it survives the bundlers of programs.
import { writeFileSync } from 'node:fs';
import { threadSource } from './bundle-thread.mjs';

writeFileSync(
  new URL('dist/threads/thread-source.js', import.meta.url),
  `export const THREAD_SOURCE = ${JSON.stringify(await threadSource())};\n`,
);
