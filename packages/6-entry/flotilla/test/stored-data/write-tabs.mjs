// Writes what the tabs of one release have stored in IndexedDB. README.md says how to run it.
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { INSTANCES } from './applications.mjs';
import { tabsBrowser } from './tabs-browser.mjs';

const [levelText, libraryPath] = process.argv.slice(2);
const level = Number(levelText);

await using browser = await tabsBrowser(resolve(libraryPath));
const tab = await browser.open();
await tab.run('join', level);
for (const key of INSTANCES) {
  await tab.run('call', key, 'open', `owner of ${key}`);
  // So many that the group has a snapshot, and entries after it.
  for (let round = 1; round <= 350; round++)
    await tab.run('call', key, 'add', round, `${round} `.repeat(key === 'large' ? 100 : 1));
}
const states = await tab.run('states');
// The member is not stopped.
await tab.close();
const databases = await (await browser.open()).run('dump');
const file = join(import.meta.dirname, `0.${level}.0-tabs.json.gz`);
writeFileSync(file, gzipSync(JSON.stringify({ states, databases }), { level: 9 }));
