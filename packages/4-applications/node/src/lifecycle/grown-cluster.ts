// A server that is its own only seed has nobody to ask whether its cluster exists. So once others have joined it, it
// notes their addresses outside its data folder. If it ever starts without that folder, it joins them. A new container
// lacks the note too, and a process that may not write it runs without.
import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { ClusterNode } from '@flotilla/cluster';
import { canonicalAddress } from '@flotilla/routing/internal';
import { denoHere, type DenoPermission } from '../deno/deno.js';
import { stateFolder } from '../files/state-folder.js';
import { isLoopbackUrl } from '../http/http-address.js';
import type { ServerConfig } from '../server/server-config.js';

/** The note of a server that has no other seed. */
export class GrownCluster {
  readonly path: string;
  /** The addresses of the other members, as of the last start. */
  readonly others: readonly string[];
  #noted: string | undefined;
  #writes: Promise<unknown> = Promise.resolve();

  private constructor(path: string, others: readonly string[]) {
    this.path = path;
    this.others = others;
  }

  /** Undefined if the server has other seeds, or may keep no note. */
  static async of({ node, dataFolder }: ServerConfig): Promise<GrownCluster | undefined> {
    const { seeds = [], listen, advertise = [], founders } = node;
    const isAlone = founders === 1 || seeds.every((seed) => listen.includes(seed) || advertise.includes(seed));
    if (!isAlone || seeds.length === 0 || dataFolder === '') return undefined;
    if (!may({ name: 'env' }, { name: 'sys', kind: 'homedir' })) return undefined;
    try {
      const path = join(stateFolder(), 'members', createHash('sha256').update(dataFolder).digest('hex').slice(0, 32));
      const reads = [stateFolder(), dirname(dataFolder)].map((folder) => ({ name: 'read', path: folder }) as const);
      if (!may(...reads, { name: 'write', path: stateFolder() })) return undefined;
      return new GrownCluster(path, await othersIn(path, dataFolder).catch(() => []));
    } catch {
      // The user has no home folder.
      return undefined;
    }
  }

  /** The settings with which the server joins the others. Only `forceBootstrap` still founds a cluster. */
  applyTo(config: ServerConfig): ServerConfig {
    if (this.others.length === 0 || config.node.forceBootstrap === true) return config;
    const seeds = [...(config.node.seeds ?? []), ...this.others];
    return { ...config, node: { ...config.node, seeds, existingCluster: true } };
  }

  /** Keeps the note up to date until the result is disposed. */
  follow(node: ClusterNode): AsyncDisposable {
    const update = (): void => {
      if (node.clusterId === undefined) return;
      const members = [...node.topology().nodes.values()].filter(
        ({ id, state, voter }) => id !== node.nodeId && state !== 'decommissioned' && voter,
      );
      const text = members.flatMap(({ addresses }) => addresses.slice(0, 1)).join('\n');
      if (text === this.#noted) return;
      this.#noted = text;
      this.#writes = this.#writes.then(() => this.#write(text)).catch(() => undefined);
    };
    const unwatch = [node.watchMetadata(update), node.watchLifecycle(update)];
    update();
    return {
      [Symbol.asyncDispose]: async () => {
        for (const each of unwatch) each();
        await this.#writes;
      },
    };
  }

  async #write(text: string): Promise<void> {
    if (text === '') return rm(this.path, { force: true });
    await mkdir(dirname(this.path), { recursive: true, mode: 0o700 });
    await writeFile(this.path, text, { flush: true });
  }
}

/** Deno would ask its user for a permission that it lacks. */
function may(...permissions: DenoPermission[]): boolean {
  return permissions.every((permission) => (denoHere()?.permission(permission) ?? 'granted') === 'granted');
}

/** A developer who has deleted all folders of a cluster on this computer wants a new one. */
async function othersIn(path: string, dataFolder: string): Promise<readonly string[]> {
  const others = (await readFile(path, 'utf8')).split('\n').map(canonicalAddress);
  if (!others.every(isLoopbackUrl)) return others;
  const notedMs = (await stat(path)).mtimeMs;
  const parent = dirname(dataFolder);
  const folders = (await readdir(parent)).map((name) => join(parent, name)).filter((folder) => folder !== dataFolder);
  const identities = await Promise.allSettled(folders.map((folder) => stat(join(folder, 'identity', 'catalog'))));
  return identities.some((each) => each.status === 'fulfilled' && each.value.mtimeMs <= notedMs) ? others : [];
}
