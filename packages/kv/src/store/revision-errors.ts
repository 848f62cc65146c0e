import { FlotillaError } from '@flotilla/errors';

export function compacted(revision: number, compactRevision: number): FlotillaError<'Compacted'> {
  return new FlotillaError('Compacted', {
    message: `revision ${revision} was compacted; revisions from ${compactRevision} on can be read`,
    details: { revision, compactRevision },
  });
}

export function futureRevision(revision: number, currentRevision: number): FlotillaError<'FutureRevision'> {
  return new FlotillaError('FutureRevision', {
    message: `revision ${revision} does not exist yet; the last one is ${currentRevision}`,
    details: { revision, currentRevision },
  });
}
