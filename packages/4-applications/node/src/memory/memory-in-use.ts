import type { ProcessMemory } from '@flotilla/runtime/internal';

/** Above this part of the memory, a process that still grows shows that its free blocks do not fit what it needs. */
const DOUBT_FROM = 0.92;
/** Each byte of such growth writes off this many bytes of free blocks, so that none are left before the memory ends. */
const DOUBT_FACTOR = 16;

/**
 * Tells how much of a process's resident memory is in use. The C library keeps freed buffers for later ones, so the
 * resident size alone would hardly fall after a delete. No runtime reports that amount: it is estimated by following
 * the buffers that are freed and allocated.
 */
export class MemoryInUse {
  #reusableBytes = 0;
  #bufferBytes = 0;
  /** The least that the process has ever held beside its heap and buffers. */
  #nativeBytesMin = Infinity;
  #doubtFromBytes: number;

  /** @param totalBytes The memory of the container or computer. */
  constructor(totalBytes: number) {
    this.#doubtFromBytes = totalBytes * DOUBT_FROM;
  }

  /** Takes the next measurement, and returns the bytes in use. */
  update({ residentBytes, heapBytes, bufferBytes }: ProcessMemory): number {
    const nativeBytes = Math.max(0, residentBytes - heapBytes - bufferBytes);
    const freedBytes = this.#bufferBytes - bufferBytes;
    const doubtedBytes = DOUBT_FACTOR * Math.max(0, residentBytes - this.#doubtFromBytes);
    this.#bufferBytes = bufferBytes;
    this.#nativeBytesMin = Math.min(this.#nativeBytesMin, nativeBytes);
    this.#doubtFromBytes = Math.max(this.#doubtFromBytes, residentBytes);
    // Buffers that went back to the kernel have not added to the native memory.
    const keptBytes = Math.min(this.#reusableBytes - doubtedBytes + freedBytes, nativeBytes - this.#nativeBytesMin);
    this.#reusableBytes = Math.max(0, keptBytes);
    return residentBytes - this.#reusableBytes;
  }
}
