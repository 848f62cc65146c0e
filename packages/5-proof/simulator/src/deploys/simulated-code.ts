import {
  type CodeFiles,
  FUNCTIONS_FILE,
  functionTextsOf,
  type MachinesByName,
  releaseDigestOf,
} from '@flotilla/machine/internal';

/**
 * The code of each machine, for the release of a simulated member. By default, a release in one process also covers the
 * paths of the files on the stack. A seed would then give another run in another folder, and in its replay.
 */
export function simulatedCodeOf(machines: MachinesByName): Map<string, CodeFiles> {
  return new Map(
    Array.from(machines, ([name, machine]) => {
      const functions = { path: FUNCTIONS_FILE, digest: releaseDigestOf(functionTextsOf(machine)) };
      return [name, { files: [functions], unseen: undefined }];
    }),
  );
}
