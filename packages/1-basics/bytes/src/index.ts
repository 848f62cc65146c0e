export { ByteReader } from './byte-reader.js';
export { ByteWriter } from './byte-writer.js';
export { bulkCrc32c } from './bulk-crc32c.js';
export { concat } from './concat.js';
export { crc32c } from './crc32c.js';
export { MalformedBytes } from './malformed-bytes.js';
export { compare } from 'uint8arrays/compare';
export { equals } from 'uint8arrays/equals';
