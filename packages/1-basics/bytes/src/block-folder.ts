// It imports nothing, since the package flotilla keeps it in a file of its own.

export const BLOCK_BYTES = 16;

/** XORs blocks of 128 bits into later ones. JavaScript has no such operation, so this is WebAssembly. */
export interface BlockFolder {
  /** 64 KiB. */
  readonly memory: { readonly buffer: ArrayBuffer };
  /** Folds the blocks in the bytes [at, end), in order. There must be at least one. */
  readonly fold: (at: number, end: number) => void;
}

declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: BlockFolder };
};

// Codes from the WebAssembly specification, chapter "Binary Format".
const PREAMBLE = [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0];
const SECTION = { type: 1, function: 3, memory: 5, export: 7, code: 10 };
const EXPORT = { function: 0, memory: 2 };
const TYPE = { none: 0x40, function: 0x60, v128: 0x7b, i32: 0x7f };
const OP = { loop: 0x03, end: 0x0b, brIf: 0x0d, get: 0x20, set: 0x21, const: 0x41, below: 0x49, add: 0x6a, v128: 0xfd };
const V128 = { load: 0x00, store: 0x0b, xor: 0x51 };
/** As a power of two. */
const ALIGNMENT = 4;

/**
 * Null if the host cannot run it, and in browsers, where trying could violate a content security policy.
 *
 * @param distances From a block to those that it is XORed into, in blocks.
 */
export function blockFolder(distances: readonly number[]): BlockFolder | null {
  if (!('process' in globalThis)) return null;
  try {
    return new WebAssembly.Instance(new WebAssembly.Module(foldModule(distances))).exports;
  } catch {
    return null;
  }
}

/** A module with one function and one page of memory. Each list begins with its length. */
function foldModule(distances: readonly number[]): Uint8Array {
  return Uint8Array.from([
    ...PREAMBLE,
    ...section(SECTION.type, [1, TYPE.function, 2, TYPE.i32, TYPE.i32, 0]),
    ...section(SECTION.function, [1, 0]),
    ...section(SECTION.memory, [1, 0, 1]),
    ...section(SECTION.export, [2, ...name('fold'), EXPORT.function, 0, ...name('memory'), EXPORT.memory, 0]),
    ...section(SECTION.code, [1, ...sized([1, 1, TYPE.v128, ...foldLoop(distances), OP.end])]),
  ]);
}

function foldLoop(distances: readonly number[]): number[] {
  const [at, end, block] = [0, 1, 2];
  const access = (code: number, blocks: number) => [OP.v128, code, ALIGNMENT, ...varint(blocks * BLOCK_BYTES)];
  const xorInto = (blocks: number) => [
    [OP.get, at, OP.get, at, ...access(V128.load, blocks)],
    [OP.get, block, OP.v128, V128.xor, ...access(V128.store, blocks)],
  ];
  return [
    [OP.loop, TYPE.none],
    [OP.get, at, ...access(V128.load, 0), OP.set, block],
    ...distances.flatMap(xorInto),
    [OP.get, at, OP.const, BLOCK_BYTES, OP.add, OP.set, at],
    [OP.get, at, OP.get, end, OP.below, OP.brIf, 0],
    [OP.end],
  ].flat();
}

function section(id: number, content: readonly number[]): number[] {
  return [id, ...sized(content)];
}

function name(text: string): number[] {
  return sized(Array.from(text, (letter) => letter.charCodeAt(0)));
}

function sized(content: readonly number[]): number[] {
  return [...varint(content.length), ...content];
}

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varint(value >>> 7)];
}
