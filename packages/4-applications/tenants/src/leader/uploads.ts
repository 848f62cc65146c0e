import { checkSize, overloaded } from '@flotilla/errors/internal';
import { readOrZeros } from '@flotilla/storage/internal';
import { noSpace } from '../format/tenant-errors.js';
import type { TenantMember } from '../tenant-member.js';
import type { FreeSpace } from './free-space.js';

const UPLOADS_MAX = 8;
/** An upload is forgotten if nothing is added to it for this long (ms). */
const IDLE_MS = 60_000;
/** A file may be this many times as large as a tenant, since its free pages are left out. */
export const UPLOAD_BYTES_PER_LIMIT = 2;

interface Upload {
  readonly path: string;
  size: number;
  /** What all uploads may take together, by the free space when this one began. */
  readonly allowedBytes: number;
  /** Infinity while it is being loaded. */
  usedAt: number;
}

/** The files that callers send to a leader, to replace a tenant. They are not in the log yet. */
export class Uploads {
  readonly #member: TenantMember;
  readonly #space: FreeSpace;
  readonly #folder: string;
  readonly #bytesMax: number;
  readonly #uploads = new Map<string, Upload>();
  #count = 0;

  /** @param folder It is emptied at each start */
  constructor(member: TenantMember, space: FreeSpace, folder: string, tenantBytesMax: number) {
    this.#member = member;
    this.#space = space;
    this.#folder = folder;
    this.#bytesMax = tenantBytesMax;
  }

  /** Returns false if it lacks the earlier bytes. @throws {FlotillaError} Overloaded, QuotaExceeded, StorageFull */
  add(id: string, offset: number, bytes: Uint8Array): boolean {
    const known = this.#uploads.get(id);
    if (offset > (known?.size ?? 0) || known?.usedAt === Infinity) return false;
    if (known === undefined && this.#uploads.size >= UPLOADS_MAX) throw overloaded('uploads of tenants', UPLOADS_MAX);
    const upload = known ?? {
      path: `${this.#folder}/upload-${this.#count++}`,
      size: 0,
      allowedBytes: this.#space.uploadBytesMax,
      usedAt: 0,
    };
    this.#uploads.set(id, upload);
    try {
      const end = offset + bytes.length;
      if (end > UPLOAD_BYTES_PER_LIMIT * this.#bytesMax) throw noSpace('tenant', end, this.#bytesMax);
      const total = [...this.#uploads.values()].reduce((sum, { size }) => sum + size, end - upload.size);
      if (total > upload.allowedBytes) throw noSpace('disk', total, upload.allowedBytes);
      using file = this.#member.disk.create(upload.path);
      file.write(offset, bytes);
      upload.size = Math.max(upload.size, end);
      upload.usedAt = this.#member.runtime.now();
      return true;
    } catch (error) {
      this.forget(id);
      throw error;
    }
  }

  /** The path of a whole upload, which stays until `forget`. */
  take(id: string, size: number): string | undefined {
    const upload = this.#uploads.get(id);
    if (upload?.size !== size) return undefined;
    upload.usedAt = Infinity;
    return upload.path;
  }

  /** The bytes of a whole upload. @throws {FlotillaError} LimitExceeded */
  read(id: string, size: number, bytesMax: number): Uint8Array | undefined {
    checkSize('an upload that is read into memory', size, bytesMax);
    const upload = this.#uploads.get(id);
    if (upload?.size !== size) return undefined;
    using file = this.#member.disk.open(upload.path);
    return readOrZeros(file, 0, new Uint8Array(size));
  }

  forget(id: string): void {
    const upload = this.#uploads.get(id);
    this.#uploads.delete(id);
    if (upload !== undefined) this.#member.disk.remove(upload.path);
  }

  forgetIdle(): void {
    for (const [id, { usedAt }] of this.#uploads) if (this.#member.runtime.now() - usedAt > IDLE_MS) this.forget(id);
  }
}
