import type { DiskFile, TenantDisk } from '@flotilla/storage/internal';

/** Files in memory, without folders or crashes. The simulator has a disk that loses power. */
export function memoryDisk(): TenantDisk & { readonly files: Map<string, Uint8Array> } {
  const files = new Map<string, Uint8Array>();
  const below = (folder: string): string[] =>
    [...files.keys()].filter((path) => path === folder || path.startsWith(`${folder}/`));
  const handleOf = (path: string): DiskFile => {
    // An open file can still be read after it was removed.
    let last = files.get(path)!;
    const content = (): Uint8Array => (last = files.get(path) ?? last);
    const resize = (size: number): void => {
      const bytes = new Uint8Array(size);
      bytes.set(files.get(path)!.subarray(0, size));
      files.set(path, bytes);
    };
    return {
      get size() {
        return content().length;
      },
      read(position, target) {
        const part = content().subarray(position, position + target.length);
        target.set(part);
        return part.length;
      },
      write(position, bytes) {
        if (position + bytes.length > this.size) resize(position + bytes.length);
        files.get(path)!.set(bytes, position);
      },
      resize,
      [Symbol.dispose]: () => undefined,
    };
  };
  return {
    files,
    open: (path) => (files.has(path) ? handleOf(path) : undefined),
    create: (path) => (files.set(path, files.get(path) ?? new Uint8Array(0)), handleOf(path)),
    remove: (path) => void files.delete(path),
    rename(from, to) {
      for (const path of below(from)) {
        files.set(to + path.slice(from.length), files.get(path)!);
        files.delete(path);
      }
    },
    list: (folder) => [...new Set(below(folder).map((path) => path.slice(folder.length + 1).split('/')[0]!))],
    removeFolder: async (folder) => below(folder).forEach((path) => files.delete(path)),
    sync: async () => undefined,
    freeBytes: async () => undefined,
  };
}
