import { ByteReader, ByteWriter, fromHex, toHex } from '@flotilla/bytes';
import { FlotillaError, invariant } from '@flotilla/errors';
import { decodeAll } from '../decoding.js';
import {
  CLUSTER_ID_BYTES,
  HELLO_BYTES_MAX,
  INCARNATION_BYTES,
  type VersionRange,
  WIRE_VERSIONS,
} from '../format-constants.js';
import { negotiateVersion } from './versions.js';

/** `FLTH`, little-endian. */
const MAGIC = 0x4854_4c46;
const ROLES = ['peer', 'client'] as const;
const HAS_CLUSTER_ID = 1;
const HAS_INCARNATION = 2;
const ADDRESSES_MAX = 16;
const ADDRESS_BYTES_MAX = 512;
const CAPABILITY_WORDS_MAX = 8;
const EXTENSION_BYTES_MIN = 2;
const FOLDERS_TAG = 1;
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
}

/**
 * Encodes a hello, at most 4 KiB.
 *
 * @throws {FlotillaError} LimitExceeded if the addresses do not fit.
 */
export function encodeHello(hello: Hello): Uint8Array {
  const writer = new ByteWriter(128);
  writer.u32(MAGIC);
  writer.u16(hello.versions.min);
  writer.u16(hello.versions.max);
  writer.u8(ROLES.indexOf(hello.role));
  writer.u8(
    (hello.clusterId === undefined ? 0 : HAS_CLUSTER_ID) | (hello.incarnation === undefined ? 0 : HAS_INCARNATION),
  );
  if (hello.clusterId !== undefined) writer.raw(idBytes(hello.clusterId, CLUSTER_ID_BYTES));
  if (hello.incarnation !== undefined) writer.raw(idBytes(hello.incarnation, INCARNATION_BYTES));
  writer.varint(hello.nodeId);
  writer.varint(hello.clusterEpoch);
  writer.varint(hello.hostEpoch);
  limit('addresses in a hello', ADDRESSES_MAX, hello.addresses.length);
  writer.varint(hello.addresses.length);
  for (const address of hello.addresses) writer.string(address);
  limit('capability words in a hello', CAPABILITY_WORDS_MAX, hello.capabilities.length);
  writer.varint(hello.capabilities.length);
  for (const word of hello.capabilities) writer.u32(word);
  writeExtensions(writer, hello);
  limit('bytes of a hello', HELLO_BYTES_MAX, writer.length);
  return writer.take();
}

/**
 * Decodes a hello. Compares the version ranges before it reads on, since a later version may change the rest of the
 * format.
 *
 * @throws {FlotillaError} IncompatibleVersion if there is no common version; MalformedFrame; LimitExceeded above 4 KiB.
 */
export function decodeHello(bytes: Uint8Array, ours: VersionRange = WIRE_VERSIONS): Hello {
  limit('bytes of a hello', HELLO_BYTES_MAX, bytes.length);
  return decodeAll('hello', bytes, (reader) => readHello(reader, ours));
}

function readHello(reader: ByteReader, ours: VersionRange): Hello {
  if (reader.u32() !== MAGIC) reader.fail('not a Flotilla hello');
  const versions: VersionRange = { min: reader.u16(), max: reader.u16() };
  if (versions.min < 1 || versions.max < versions.min)
    reader.fail(`invalid version range ${versions.min}..${versions.max}`);
  negotiateVersion(ours, versions);
  const role = ROLES[reader.u8()] ?? reader.fail('unknown role');
  const parts = reader.u8();
  if (parts > (HAS_CLUSTER_ID | HAS_INCARNATION)) reader.fail(`unknown parts ${parts}`);
  const clusterId = (parts & HAS_CLUSTER_ID) === 0 ? undefined : toHex(reader.raw(CLUSTER_ID_BYTES));
  const incarnation = (parts & HAS_INCARNATION) === 0 ? undefined : toHex(reader.raw(INCARNATION_BYTES));
  const nodeId = reader.varint();
  const clusterEpoch = reader.varint();
  const hostEpoch = reader.varint();
  const addresses = readAddresses(reader);
  const capabilities = readCapabilities(reader);
  const hello = { role, versions, clusterId, nodeId, incarnation, clusterEpoch, hostEpoch, addresses, capabilities };
  return { ...hello, ...readExtensions(reader) };
}

function readAddresses(reader: ByteReader): string[] {
  const count = reader.count(1);
  if (count > ADDRESSES_MAX) reader.fail(`at most ${ADDRESSES_MAX} addresses are allowed, got ${count}`);
  const addresses: string[] = [];
  for (let i = 0; i < count; i++) addresses.push(reader.string(ADDRESS_BYTES_MAX));
  return addresses;
}

function readCapabilities(reader: ByteReader): number[] {
  const count = reader.count(4);
  if (count > CAPABILITY_WORDS_MAX)
    reader.fail(`at most ${CAPABILITY_WORDS_MAX} capability words are allowed, got ${count}`);
  const capabilities: number[] = [];
  for (let i = 0; i < count; i++) capabilities.push(reader.u32());
  return capabilities;
}

/** A count, then a tag and length-prefixed bytes for each. Earlier releases skip the tags that they do not know. */
function writeExtensions(writer: ByteWriter, { folders }: Hello): void {
  writer.varint(folders === undefined ? 0 : 1);
  if (folders === undefined) return;
  const body = new ByteWriter();
  for (const [member, folder] of folders) {
    body.varint(member);
    body.raw(idBytes(folder, FOLDER_ID_BYTES));
  }
  writer.varint(FOLDERS_TAG);
  writer.bytes(body.take());
}

function readExtensions(reader: ByteReader): Pick<Hello, 'folders'> {
  let folders: Map<number, string> | undefined;
  for (let left = reader.count(EXTENSION_BYTES_MIN); left > 0; left--) {
    const tag = reader.varint();
    const body = new ByteReader(reader.bytes());
    if (tag !== FOLDERS_TAG) continue;
    folders = new Map();
    while (body.remaining > 0) folders.set(body.varint(), toHex(body.raw(FOLDER_ID_BYTES)));
  }
  return folders === undefined ? {} : { folders };
}

function idBytes(hex: string, length: number): Uint8Array {
  invariant(
    hex.length === 2 * length && /^[0-9a-f]*$/.test(hex),
    () => `must be ${length} bytes in lower-case hexadecimal, got ${hex}`,
  );
  return fromHex(hex);
}

function limit(name: string, maximum: number, actual: number): void {
  if (actual <= maximum) return;
  throw new FlotillaError('LimitExceeded', {
    message: `at most ${maximum} ${name} are allowed, got ${actual}`,
    details: { limit: name, maximum, actual },
  });
}
