// What the API reference describes.
export const ENTRY_POINTS = ['', '/client', '/browser', '/http', '/tokens', '/testing', '/parts', '/conformance'].map(
  (path) => `flotilla${path}`,
);

export const SCOPED_ENTRY_POINTS = [
  'raft-core',
  'routing',
  'wire',
  'transport-ws',
  'transport-quic',
  'storage-node',
  'storage-browser',
].map((name) => `@flotilla/${name}`);
