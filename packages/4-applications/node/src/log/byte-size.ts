import prettyBytes from 'pretty-bytes';

/** A number of bytes for people, such as `3.4 MiB`. */
export function byteSize(bytes: number): string {
  return prettyBytes(bytes, { binary: true });
}
