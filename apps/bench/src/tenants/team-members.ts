import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts, repository, type RuntimeName, serverPermissions } from '@flotilla/fleet';
import { Remote } from '../processes/remote.js';
import type { GroupSettings, TeamProcess } from './team-member.js';

const PROGRAM = fileURLToPath(new URL('./tenants/team-member.js', import.meta.url));

export interface Members extends AsyncDisposable {
  readonly all: readonly Remote<TeamProcess>[];
}

/** Three members with the guide's application. */
export async function membersOn(runtime: RuntimeName, folder: string, settings: GroupSettings = {}): Promise<Members> {
  const seeds = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
  const flags =
    runtime === 'deno' ? serverPermissions({ net: ['127.0.0.1'], read: [folder, repository], write: [folder] }) : [];
  const all = seeds.map(() => Remote.start<TeamProcess>([PROGRAM], runtime, flags));
  await Promise.all(
    all.map((member, at) =>
      member.call('start', {
        ...settings,
        listen: seeds[at] as string,
        seeds,
        folder: join(folder, `${runtime}-${at}`),
      }),
    ),
  );
  return {
    all,
    [Symbol.asyncDispose]: async () => {
      await Promise.all(all.map((member) => member.kill()));
    },
  };
}

export async function createTenants({ all }: Members, count: number, meanKib: number): Promise<void> {
  const tenants = Array.from({ length: count }, (_, number) => number);
  const shareOf = (at: number): number[] => tenants.filter((each) => each % all.length === at);
  await Promise.all(all.map((member, at) => member.call('create', shareOf(at), meanKib)));
}
