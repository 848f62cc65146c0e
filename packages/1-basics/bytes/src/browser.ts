export * from './index.js';
// Browsers do not fold with WebAssembly, so their bundles need not carry that code.
export { crc32c as bulkCrc32c } from './crc32c.js';
