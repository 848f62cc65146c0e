// Injected into the CommonJS build, where these names replace the globals, also in the copied libraries. Jest's jsdom
// hides them, although the Node beneath it has them.
const builtin = (name) => globalThis.process?.getBuiltinModule?.(name);
const webcrypto = () => builtin('node:crypto')?.webcrypto;

export const TextDecoder = globalThis.TextDecoder ?? builtin('node:util')?.TextDecoder;
export const TextEncoder = globalThis.TextEncoder ?? builtin('node:util')?.TextEncoder;
export const crypto = globalThis.crypto?.subtle ? globalThis.crypto : (webcrypto() ?? globalThis.crypto);
