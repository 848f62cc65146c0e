import v8 from 'node:v8';

/**
 * Makes V8's best optimiser compile a function after about 1,000 calls instead of 10,000. Most of the functions of a
 * put run once or twice in it, so a server under light load would wait minutes for that.
 */
const FLAGS = ['--invocation-count-for-turbofan=500'];
/** The flags are not part of Node's interface, and V8 prints an error for one that it does not know. */
const CHECKED_NODE_VERSIONS = ['26'];
const USER_FLAG = /invocation[-_]count|jitless/;

/** The flags for a process. None on other versions, on Deno, or if the user has made a choice. */
export function earlyOptimisationFlags(
  versions: { readonly node: string },
  givenFlags: readonly string[],
): readonly string[] {
  const isChecked = !('deno' in versions) && CHECKED_NODE_VERSIONS.includes(versions.node.split('.')[0] ?? '');
  return isChecked && !USER_FLAG.test(givenFlags.join(' ')) ? FLAGS : [];
}

/** Call it before the code of a request has run. It holds for the whole process. */
export function optimiseEarly(): void {
  for (const flag of earlyOptimisationFlags(process.versions, process.execArgv)) v8.setFlagsFromString(flag);
}
