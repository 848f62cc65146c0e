import { FlotillaError } from '@flotilla/errors';

/** A command or the state of group 0 was written by a later release. */
export function laterVersion(what: string, theirs: number, ours: number): FlotillaError {
  return new FlotillaError('IncompatibleVersion', {
    message: `${what} of group 0 has format version ${theirs}, this build reads ${ours}. Upgrade this node`,
    details: { ours: String(ours), theirs: String(theirs) },
  });
}
