import {
  blob,
  type Codec,
  concat,
  convert,
  decode,
  encode,
  hex,
  list,
  merge,
  oneOf,
  optionalFields,
  pairsToEnd,
  prefixed,
  refine,
  rest,
  struct,
  u16,
  u32,
  utf8,
  varint,
} from '@flotilla/bytes/internal';
import {
  decodeError,
  encodeError,
  type FlotillaError,
  incompatibleVersion,
  invariant,
  limitExceeded,
} from '@flotilla/errors/internal';
import { decodeAll } from '../decoding.js';
import {
  CLUSTER_ID_BYTES,
  HELLO_BYTES_MAX,
  INCARNATION_BYTES,
  type VersionRange,
  WIRE_VERSIONS,
} from '../format-constants.js';

/** `FLTH`, little-endian. */
const MAGIC = 0x4854_4c46;
const ROLES = ['peer', 'client'] as const;
const ADDRESSES_MAX = 16;
const ADDRESS_BYTES_MAX = 512;
const CAPABILITY_WORDS_MAX = 8;
const FOLDER_ID_BYTES = 8;

/** The purpose of a connection. */
export type Role = (typeof ROLES)[number];

/** The first message of each side on a new connection. */
export interface Hello {
  readonly role: Role;
  /** Wire versions that the sender supports. */
  readonly versions: VersionRange;
  /** 32 lower-case hexadecimal digits. Undefined for a joining node, or a client that does not know it. */
  readonly clusterId: string | undefined;
  /** 0 if it has no id yet: a client, or a node that joins without a configured id. */
  readonly nodeId: number;
  /** The incarnation of the sender's disk: 16 lower-case hexadecimal digits; undefined for a client. */
  readonly incarnation: string | undefined;
  readonly clusterEpoch: number;
  readonly hostEpoch: number;
  /** Where the sender can be dialled: at most 16 canonical URLs. Empty: only reachable over this connection. */
  readonly addresses: readonly string[];
  /**
   * One bit per optional feature, starting with bit 0 of the first word; unknown bits are ignored. Unsigned 32-bit
   * words, at most 8.
   */
  readonly capabilities: readonly number[];
  /**
   * Between the members of a RaftNode: the id of each member's folder that the sender knows, its own included, as 16
   * lower-case hexadecimal digits.
   */
  readonly folders?: ReadonlyMap<number, string>;
  /** Between members: the time of the latest start of each that the sender knows, its own included (ms). */
  readonly starts?: ReadonlyMap<number, number>;
  /** From a server to a client that asked for it: what the client needs before its first request. */
  readonly greeting?: Uint8Array;
  /** From a client: the token that it is about to present, in ASCII. The server may verify it ahead. */
  readonly token?: Uint8Array;
}

/** The start of a hello, which is the same in all versions. */
const VERSIONS = prefixed(
  u32,
  MAGIC,
  'not a Flotilla hello',
  refine(struct<VersionRange>({ min: u16, max: u16 }), ({ min, max }) =>
    min < 1 || max < min ? `invalid version range ${min}..${max}` : undefined,
  ),
);

type Extensions = Pick<Hello, 'folders' | 'greeting' | 'token' | 'starts'>;

/** The names and formats of the extensions, whose tags count from 1. */
const KNOWN_EXTENSIONS = Object.entries({
  folders: pairsToEnd(varint, hexId(FOLDER_ID_BYTES)),
  greeting: rest,
  token: rest,
  starts: pairsToEnd(varint, varint),
}) as [keyof Extensions, Codec<unknown>][];

/** Earlier releases skip the tags that they do not know. */
const EXTENSIONS = convert(
  list(struct({ tag: varint, body: blob() })),
  (extensions): Extensions =>
    Object.fromEntries(
      extensions.flatMap(({ tag, body }) => {
        const known = KNOWN_EXTENSIONS[tag - 1];
        return known === undefined ? [] : [[known[0], decode(known[1], body)]];
      }),
    ),
  (given) =>
    KNOWN_EXTENSIONS.flatMap(([name, codec], at) =>
      given[name] === undefined ? [] : [{ tag: at + 1, body: encode(codec, given[name]) }],
    ),
);

const IDENTITY = merge(
  struct({ role: oneOf('role', ROLES) }),
  optionalFields({ clusterId: hexId(CLUSTER_ID_BYTES), incarnation: hexId(INCARNATION_BYTES) }),
);

const NODE = struct({
  nodeId: varint,
  clusterEpoch: varint,
  hostEpoch: varint,
  addresses: list(utf8(ADDRESS_BYTES_MAX), ADDRESSES_MAX),
  capabilities: list(u32, CAPABILITY_WORDS_MAX),
});

const BODY: Codec<Omit<Hello, 'versions'>> = merge(merge(IDENTITY, NODE), EXTENSIONS);

/**
 * Encodes a hello, at most 4 KiB.
 *
 * @throws {FlotillaError} LimitExceeded if the addresses do not fit.
 */
export function encodeHello(hello: Hello): Uint8Array {
  checkLimit('addresses in a hello', ADDRESSES_MAX, hello.addresses.length);
  checkLimit('capability words in a hello', CAPABILITY_WORDS_MAX, hello.capabilities.length);
  const bytes = encode(merge(struct({ versions: VERSIONS }), BODY), hello);
  checkLimit('bytes of a hello', HELLO_BYTES_MAX, bytes.length);
  return bytes;
}

/**
 * Decodes a hello. Compares the version ranges before it reads on, since a later version may change the rest of the
 * format.
 *
 * @throws {FlotillaError} IncompatibleVersion if there is no common version; MalformedFrame; LimitExceeded above 4 KiB.
 */
export function decodeHello(bytes: Uint8Array, ours: VersionRange = WIRE_VERSIONS): Hello {
  checkLimit('bytes of a hello', HELLO_BYTES_MAX, bytes.length);
  return decodeAll('hello', bytes, (reader) => {
    const versions = VERSIONS.read(reader);
    negotiateVersion(ours, versions);
    return { versions, ...BODY.read(reader) };
  });
}

/** Like `hex`, but the writer checks the digits. */
function hexId(length: number): Codec<string> {
  return convert(hex(length), String, (digits) => {
    const isValid = digits.length === 2 * length && /^[0-9a-f]*$/.test(digits);
    invariant(isValid, () => `must be ${length} bytes in lower-case hexadecimal, got ${digits}`);
    return digits;
  });
}

function checkLimit(name: string, maximum: number, actual: number): void {
  if (actual > maximum)
    throw limitExceeded(name, maximum, actual, `at most ${maximum} ${name} are allowed, got ${actual}`);
}

/**
 * The highest version that both sides support.
 *
 * @throws {FlotillaError} IncompatibleVersion, naming both ranges, if there is none.
 */
export function negotiateVersion(ours: VersionRange, theirs: VersionRange): number {
  const version = Math.min(ours.max, theirs.max);
  if (version >= ours.min && version >= theirs.min) return version;
  const [oursText, theirsText] = [rangeText(ours), rangeText(theirs)];
  throw incompatibleVersion(
    oursText,
    theirsText,
    `this side supports wire versions ${oursText}, the other side ${theirsText}: they have none in common. Upgrade the older side`,
  );
}

function rangeText(range: VersionRange): string {
  return range.min === range.max ? String(range.min) : `${range.min}-${range.max}`;
}

/** `FLTR`, the prefix of a refusal. */
const REFUSAL_MAGIC = Uint8Array.of(0x46, 0x4c, 0x54, 0x52);

/** Encodes the reason for refusing a hello: four bytes `FLTR`, then the encoded error. At most 4 KiB; never throws. */
export function encodeRefusal(error: unknown): Uint8Array {
  const encoded = encodeError(error, HELLO_BYTES_MAX - REFUSAL_MAGIC.length);
  return concat([REFUSAL_MAGIC, encoded]);
}

/** Decodes the error of a refusal; `Internal` if that fails. Never throws. */
export function decodeRefusal(bytes: Uint8Array): FlotillaError {
  const ours = REFUSAL_MAGIC.every((byte, at) => bytes[at] === byte);
  return decodeError(ours ? bytes.subarray(REFUSAL_MAGIC.length) : new Uint8Array(0));
}

/** The first level needs no capability, so every release has it. */
const FIRST_LEVEL = 1;
/** Level N is bit N - 2 of the first capability word. */
export const CLUSTER_LEVEL_MAX = 33;
/** The lowest cluster level at which a cluster serves. Members that do not understand it are refused. */
export const SERVING_LEVEL = 11;

/** The capability words for supporting this level and all below it. */
export function levelCapabilities(level: number): readonly number[] {
  const bits = Math.min(level, CLUSTER_LEVEL_MAX) - FIRST_LEVEL;
  return bits <= 0 ? [] : [2 ** bits - 1];
}

/**
 * The highest cluster level that the sender of a hello supports. A level counts only together with all levels below it.
 */
export function understoodLevel({ capabilities: [word = 0] }: Pick<Hello, 'capabilities'>): number {
  // The lowest zero bit. `clz32` counts from the top and returns 32 if all bits are set.
  const missing = ~word & -~word;
  return FIRST_LEVEL + (missing === 0 ? 32 : 31 - Math.clz32(missing));
}
