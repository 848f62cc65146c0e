import { ByteWriter, toHex } from '@flotilla/bytes/internal';
import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  CLUSTER_LEVEL_MAX,
  decodeHello,
  decodeRefusal,
  encodeHello,
  encodeRefusal,
  type Hello,
  HELLO_BYTES_MAX,
  levelCapabilities,
  negotiateVersion,
  understoodLevel,
  type VersionRange,
} from '../internal.js';
import { count, mutated } from '../../test/arbitraries.js';

const hex = (length: number): fc.Arbitrary<string> =>
  fc
    .uint8Array({ minLength: length, maxLength: length })
    .map((bytes) => [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join(''));

const hello: fc.Arbitrary<Hello> = fc.record({
  role: fc.constantFrom('peer', 'client'),
  versions: fc.integer({ min: 1, max: 0xffff }).map((max) => ({ min: 1, max })),
  clusterId: fc.option(hex(16), { nil: undefined }),
  nodeId: count,
  incarnation: fc.option(hex(8), { nil: undefined }),
  clusterEpoch: count,
  hostEpoch: count,
  addresses: fc.array(
    fc.webUrl({ size: 'small' }).map((url) => url.slice(0, 60)),
    { maxLength: 16 },
  ),
  capabilities: fc.array(fc.integer({ min: 0, max: 0xffff_ffff }), { maxLength: 8 }),
});

const simple: Hello = {
  role: 'peer',
  versions: { min: 1, max: 1 },
  clusterId: '00'.repeat(16),
  nodeId: 3,
  incarnation: '11'.repeat(8),
  clusterEpoch: 4,
  hostEpoch: 5,
  addresses: ['ws://127.0.0.1:7001'],
  capabilities: [],
};

describe('a hello', () => {
  test('a hello round-trips', async () => {
    await fc.assert(
      fc.property(hello, (each) => {
        expect(decodeHello(encodeHello(each))).toEqual(each);
      }),
    );
  });

  test('a hello carries the known folder ids as an extension', async () => {
    const folders = new Map([
      [1, '0102030405060708'],
      [300, 'f1f2f3f4f5f6f7f8'],
    ]);
    const withFolders = hello.map((each) => ({ ...each, folders }));
    await fc.assert(
      fc.property(withFolders, (each) => {
        expect(toHex(encodeHello(each))).toMatch(/010113010102030405060708ac02f1f2f3f4f5f6f7f8$/);
        expect(decodeHello(encodeHello(each))).toEqual(each);
      }),
    );
  });

  test('arbitrary and mutated hellos either decode or are refused with a typed error', async () => {
    const decodesOrRefuses = (bytes: Uint8Array): void => {
      try {
        decodeHello(bytes);
      } catch (error) {
        expect(
          isFlotillaError(error, 'MalformedFrame') ||
            isFlotillaError(error, 'IncompatibleVersion') ||
            isFlotillaError(error, 'LimitExceeded'),
        ).toBe(true);
      }
    };
    await fc.assert(fc.property(fc.uint8Array({ maxLength: 100 }), decodesOrRefuses));
    await fc.assert(
      fc.property(
        mutated(hello.map((each) => encodeHello({ ...each, folders: new Map([[1, '0'.repeat(16)]]) }))),
        decodesOrRefuses,
      ),
      { numRuns: 1000 },
    );
  });

  test('a hello of a future version is refused by its version range, before the rest is read', () => {
    const writer = new ByteWriter();
    writer.raw(encodeHello(simple).subarray(0, 4));
    writer.u16(7);
    writer.u16(9);
    writer.raw(Uint8Array.of(1, 2, 3));
    const refuse = (): Hello => decodeHello(writer.view());
    expect(refuse).toThrow(FlotillaError);
    expect(refuse).toThrow('this side supports wire versions 1, the other side 7-9');
  });

  test('unknown extensions of a hello are skipped', () => {
    const bytes = encodeHello(simple);
    const writer = new ByteWriter();
    writer.raw(bytes.subarray(0, bytes.length - 1));
    writer.varint(2);
    writer.varint(900);
    writer.bytes(Uint8Array.of(1, 2, 3));
    writer.varint(901);
    writer.bytes(new Uint8Array(0));
    expect(decodeHello(writer.view())).toEqual(simple);
  });

  test.each([
    ['no magic', (bytes: Uint8Array) => bytes.fill(0, 0, 4), 'not a Flotilla hello'],
    ['a range upside down', (bytes: Uint8Array) => bytes.fill(9, 4, 5), 'invalid version range'],
    ['version 0', (bytes: Uint8Array) => bytes.fill(0, 4, 5), 'invalid version range'],
    ['an unknown role', (bytes: Uint8Array) => bytes.fill(7, 8, 9), 'unknown role'],
    ['unknown parts', (bytes: Uint8Array) => bytes.fill(4, 9, 10), 'unknown parts'],
  ])('a hello with %s is refused', (_, change, reason) => {
    const bytes = encodeHello(simple);
    change(bytes);
    expect(() => decodeHello(bytes)).toThrow(reason);
  });

  test('a hello above 4 KiB is refused by both encoder and decoder', () => {
    expect(() => decodeHello(new Uint8Array(HELLO_BYTES_MAX + 1))).toThrow('LimitExceeded');
    const long = Array.from({ length: 16 }, () => `ws://${'a'.repeat(300)}:1`);
    expect(() => encodeHello({ ...simple, addresses: long })).toThrow('LimitExceeded');
    expect(() => encodeHello({ ...simple, addresses: Array.from({ length: 17 }, () => 'ws://a:1') })).toThrow(
      'LimitExceeded',
    );
  });

  test('encoding a hello with a malformed hexadecimal id violates an invariant', () => {
    expect(() => encodeHello({ ...simple, clusterId: 'xyz' })).toThrow('must be 16 bytes');
    expect(() => encodeHello({ ...simple, incarnation: 'AA'.repeat(8) })).toThrow('must be 8 bytes');
  });
});

describe('versions', () => {
  const range: fc.Arbitrary<VersionRange> = fc
    .tuple(fc.integer({ min: 1, max: 20 }), fc.nat(10))
    .map(([min, more]) => ({ min, max: min + more }));

  test('both sides choose the highest common version; without one, IncompatibleVersion names both ranges', async () => {
    await fc.assert(
      fc.property(range, range, (ours, theirs) => {
        const common = Array.from({ length: 40 }, (_, version) => version).filter(
          (version) => version >= ours.min && version <= ours.max && version >= theirs.min && version <= theirs.max,
        );
        const highest = common.at(-1);
        if (highest === undefined) {
          const refuse = (): number => negotiateVersion(ours, theirs);
          expect(refuse).toThrow('IncompatibleVersion');
          expect(refuse).toThrow('none in common');
        } else {
          expect(negotiateVersion(ours, theirs)).toBe(highest);
          expect(negotiateVersion(theirs, ours)).toBe(highest);
        }
      }),
    );
  });
});

describe('a refusal', () => {
  test('a refusal carries its error within the size limit', () => {
    const error = new FlotillaError('WrongCluster', {
      message: 'x'.repeat(10_000),
      details: { ours: 'a', theirs: 'b' },
    });
    const bytes = encodeRefusal(error);
    expect(bytes.length).toBeLessThanOrEqual(HELLO_BYTES_MAX);
    expect(decodeRefusal(bytes)).toMatchObject({
      code: 'WrongCluster',
      details: { ours: 'a', theirs: 'b' },
      outcome: 'definite',
    });
    expect(encodeRefusal('\u0000'.repeat(10_000)).length).toBeLessThanOrEqual(HELLO_BYTES_MAX);
  });

  test('an undecodable refusal becomes Internal, and decoding never throws', async () => {
    await fc.assert(
      fc.property(fc.uint8Array(), (bytes) => {
        expect(decodeRefusal(bytes).code).toBe('Internal');
      }),
    );
  });
});

const PEER = {
  role: 'peer' as const,
  versions: { min: 1, max: 1 },
  clusterId: undefined,
  nodeId: 1,
  incarnation: undefined,
  clusterEpoch: 0,
  hostEpoch: 1,
  addresses: [],
};

describe('the cluster level in a hello', () => {
  test('every cluster level round-trips', () => {
    for (let level = 1; level <= CLUSTER_LEVEL_MAX; level++) {
      const bytes = encodeHello({ ...PEER, capabilities: levelCapabilities(level) });
      expect(understoodLevel(decodeHello(bytes))).toBe(level);
    }
  });

  test('a hello without capabilities means cluster level 1', () => {
    expect(levelCapabilities(1)).toEqual([]);
    expect(understoodLevel({ capabilities: [] })).toBe(1);
  });

  test('a level counts only with all lower levels, and further capability words are ignored', () => {
    expect(understoodLevel({ capabilities: [0b1011, 0xffff_ffff] })).toBe(3);
    expect(understoodLevel({ capabilities: [0b10] })).toBe(1);
  });
});
