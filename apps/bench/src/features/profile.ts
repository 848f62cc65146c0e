import { writeFile } from 'node:fs/promises';

/** Ends a profile, and writes its file. */
export type StopProfile = () => Promise<void>;

/** Profiles the event loop of this process, for the file `PATH.cpuprofile`. */
export async function startProfile(path: string): Promise<StopProfile> {
  // Only a run with profiles needs the inspector, for which Deno asks a permission.
  const { Session } = await import('node:inspector/promises');
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.start');
  return async () => {
    const { profile } = await session.post('Profiler.stop');
    session.disconnect();
    await writeFile(`${path}.cpuprofile`, JSON.stringify(profile));
  };
}
