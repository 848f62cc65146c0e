import { type Deno, isNotCapable, notPermitted } from '@flotilla/node/internal';

/** Variables by name, as `process.env` has them. */
export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * The readable environment variables: all on Node, and those in `--allow-env` on Deno. Never prompts. If listing is not
 * allowed, only `names` are read.
 *
 * @throws {FlotillaError} InvalidConfig if Deno neither allows nor hides FLOTILLA_ variables, as a setting could be
 * missed
 */
export function visibleEnvironment(
  all: Environment,
  names: readonly string[],
  deno: Pick<Deno, 'permission'> | undefined,
): Environment {
  const listing = deno?.permission({ name: 'env' }) ?? 'granted';
  if (listing === 'granted') return all;
  if (listing === 'denied') {
    try {
      // The listing omits the variables that --ignore-env hides.
      return { ...all };
    } catch (error) {
      if (!isNotCapable(error)) throw error;
    }
  }
  const state = (variable: string): string | undefined => deno?.permission({ name: 'env', variable });
  if (names.some((name) => state(name) === 'prompt')) throw notPermitted(['--allow-env=FLOTILLA_*']);
  return Object.fromEntries(names.filter((name) => state(name) === 'granted').map((name) => [name, all[name]]));
}
