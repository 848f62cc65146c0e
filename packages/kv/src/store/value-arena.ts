import { copyRange } from '@flotilla/bytes';
import type { ValueSlab, Version } from './version.js';

const SLAB_BYTES = 65_536;
/** Longer values get a slab of their own. */
const SHARED_VALUE_BYTES_MAX = 8_192;
/** A slab whose used fraction falls below this is freed, and its values are moved. */
const USED_MIN = 0.5;

/**
 * Copies values out of the large frames that they arrived in, into shared slabs: one array per value would cost several
 * times as much. Sparse slabs are evacuated into the current one, so that memory stays within 1 / {@link USED_MIN} of
 * the live data.
 */
export class ValueArena {
  #current: ValueSlab | undefined;
  #filled = 0;
  #bytes = 0;

  /** Bytes of all slabs. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Gives the version a copy of its value, which is `length` bytes of `source` from `start` on. */
  own(version: Version, source: Uint8Array, start: number, length: number): void {
    if (length === 0) return;
    version.valueLength = length;
    if (length > SHARED_VALUE_BYTES_MAX) {
      version.slab = { bytes: source.slice(start, start + length), used: length, versions: undefined, dropped: 0 };
      this.#bytes += length;
    } else {
      this.#place(version, source, start);
    }
  }

  #place(version: Version, source: Uint8Array, start: number): void {
    const length = version.valueLength;
    const slab = this.#slabFor(length);
    const at = this.#filled;
    copyRange(source, start, length, slab.bytes, at);
    this.#filled = at + length;
    slab.used += length;
    slab.versions?.push(version);
    version.slab = slab;
    version.valueStart = at;
  }

  /** The current slab, or a new one if the value does not fit. */
  #slabFor(length: number): ValueSlab {
    const full = this.#current;
    if (full !== undefined && this.#filled + length <= SLAB_BYTES) return full;
    const slab: ValueSlab = { bytes: new Uint8Array(SLAB_BYTES), used: 0, versions: [], dropped: 0 };
    this.#current = slab;
    this.#filled = 0;
    this.#bytes += SLAB_BYTES;
    // The evacuated values take less than half a slab, so the new value still fits.
    if (full !== undefined) this.#evacuateIfSparse(full);
    return slab;
  }

  /** The version was dropped: its value is gone. A remaining view keeps the slab in memory. */
  release(version: Version): void {
    const { slab } = version;
    if (slab === undefined) return;
    version.slab = undefined;
    slab.used -= version.valueLength;
    if (slab.versions === undefined) {
      this.#bytes -= slab.bytes.length;
      return;
    }
    slab.dropped++;
    if (slab !== this.#current && this.#evacuateIfSparse(slab)) return;
    // Remove dropped versions from the list, so that they can be collected.
    if (slab.dropped * 2 <= slab.versions.length) return;
    slab.versions = slab.versions.filter((kept) => kept.slab === slab);
    slab.dropped = 0;
  }

  #evacuateIfSparse(slab: ValueSlab): boolean {
    if (slab.used >= SLAB_BYTES * USED_MIN) return false;
    const versions = slab.versions ?? [];
    slab.versions = [];
    this.#bytes -= SLAB_BYTES;
    for (const version of versions) {
      if (version.slab === slab) this.#place(version, slab.bytes, version.valueStart);
    }
    return true;
  }
}
