import type * as Http3 from '@currentspace/http3';
import { messageOf, QuicError } from '../errors.js';

const PACKAGE = '@currentspace/http3';
const PLATFORMS = 'binaries exist for Linux x64 and arm64 with glibc 2.34 or later, and macOS arm64';

/** Imports the native library. It finds its binary only in its own folder, so a copy in a bundle is the last choice. */
export async function loadLibrary(): Promise<typeof Http3> {
  // Most bundlers tolerate a missing package if the import itself handles the error. Turbopack needs the comment.
  const byLiteral = () =>
    import(/* webpackIgnore: true */ '@currentspace/http3').catch((cause: unknown) => Promise.reject(cause));
  // Deno resolves only the imports that it can see without running the program.
  if ('Deno' in globalThis) return await byLiteral();
  try {
    const hiddenFromBundlers = PACKAGE.split('/').join('/');
    return (await import(/* webpackIgnore: true */ /* @vite-ignore */ hiddenFromBundlers)) as typeof Http3;
  } catch (error) {
    return await byLiteral().catch((cause: unknown) => Promise.reject(isNotInstalled(cause) ? error : cause));
  }
}

/** Says whether the package is missing, or is there and does not load. */
export function notLoaded(cause: unknown): QuicError {
  const reason = isNotInstalled(cause)
    ? `QUIC needs the optional package ${PACKAGE} on Node, and on Deno for listeners that request client certificates: ` +
      `npm install ${PACKAGE}@0.9.0 (${PLATFORMS}).`
    : `the package ${PACKAGE} was found, but failed to load: ${messageOf(cause).split('\n', 1).join('')}. ` +
      `If the program is bundled, mark that package as external, and keep it beside the bundle (${PLATFORMS}).`;
  return new QuicError('NativeLibraryMissing', reason, { cause });
}

/** Node, Deno, Bun, Jest and Yarn each have their own words for it, and all name the package. */
function isNotInstalled(cause: unknown): boolean {
  const [first = ''] = messageOf(cause).split('\n', 1);
  const says = /cannot find|could not (find|resolve)|not a dependency|not prefixed|tried to access/iu;
  return says.test(first) && /@currentspace\/http3(?![-/\w])/u.test(first);
}
