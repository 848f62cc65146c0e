import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** An `import()` of a fixed name or a variable, with the comments for bundlers that precede the name. */
const DYNAMIC_IMPORT = /\bimport\(((?:\s*\/\*.*?\*\/)*\s*(?:(['"])[^'"]+\2|\w+)\s*)\)/g;

/**
 * Replaces `import()` in the CommonJS files of a folder, since Jest refuses it unless Node has a flag. Bundlers
 * tolerate a missing package only if its `require` is inside a `try`.
 */
export function replaceImportByRequire(folder) {
  for (const name of readdirSync(folder, { recursive: true }).filter((each) => each.endsWith('.cjs'))) {
    const path = join(folder, name);
    const required = '(async () => { try { return require($1); } catch (error) { throw error; } })()';
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(DYNAMIC_IMPORT, required));
  }
}
