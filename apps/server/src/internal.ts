// For the package `flotilla` only. These names are not part of the API and may change in any release.
export { denoHere } from './deno/deno.js';
export { requireServePermissions } from './deno/serve-permissions.js';
export { parsePath } from './files/parse-path.js';
export { readPemFile } from './files/read-text.js';
