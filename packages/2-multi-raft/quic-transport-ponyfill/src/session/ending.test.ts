import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { CLOSE_KINDS } from '../framing/control-frames.js';
import { closeInfo, endingOf, peerEnding, quicClose, quicEndingOf } from './ending.js';

describe('close info', () => {
  test('is the same in CONNECTION_CLOSE and on the control stream', async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(...CLOSE_KINDS),
        fc.nat({ max: 0xffff_ffff }),
        fc.string({ unit: 'grapheme', maxLength: 400 }),
        fc.constantFrom('client' as const, 'server' as const),
        (kind, closeCode, text, side) => {
          const info = closeInfo({ closeCode, reason: text });
          const { code, reason } = quicClose(kind, info);
          expect(quicEndingOf({ by: 'peer', code, reason }, side)).toEqual(
            peerEnding(kind, closeCode, info.reason, side),
          );
        },
      ),
    );
  });

  test('has a reason of at most 1,024 bytes, cut between characters', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme', maxLength: 2_000 }), (reason) => {
        const cut = closeInfo({ reason });
        const { length } = new TextEncoder().encode(cut.reason);
        expect(length).toBeLessThanOrEqual(1_024);
        expect(reason.toWellFormed().startsWith(cut.reason)).toBe(true);
      }),
    );
  });

  test('is passed on unchanged from a QUIC peer that does not speak this protocol', () => {
    const ending = quicEndingOf({ by: 'peer', code: 42, reason: 'odd' }, 'client');
    expect(ending).toEqual({ type: 'closed', info: { closeCode: 42, reason: 'odd' } });
    const huge = quicEndingOf({ by: 'peer', code: 2 ** 50, reason: '' }, 'client');
    expect(huge).toEqual({ type: 'closed', info: { closeCode: 0, reason: '' } });
  });

  test('is passed on unchanged for WebTransport, also with codes that are reserved in raw QUIC', () => {
    for (const kind of CLOSE_KINDS) {
      const { code, reason } = quicClose(kind, { closeCode: 7, reason: 'mine' });
      expect(endingOf({ by: 'peer', code, reason })).toEqual({ type: 'closed', info: { closeCode: code, reason } });
    }
  });

  test('a reserved code with a malformed reason still reports a failure', () => {
    const { code, reason } = quicClose('application', { closeCode: 7, reason: '' });
    expect(quicEndingOf({ by: 'error', code, reason }, 'server')).toMatchObject({ type: 'failed' });
  });
});
