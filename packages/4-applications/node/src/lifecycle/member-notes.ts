// A server that is its own only seed has nobody to ask whether its cluster exists. So once others have joined it, it
// notes their addresses outside its data folder, and does not found a cluster if it ever starts without that folder. A
// new container lacks the note too, and a process that may not write it runs without.
import { createHash } from 'node:crypto';
import { mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { denoHere, type DenoPermission } from '../deno/deno.js';
import { stateFolder } from '../files/state-folder.js';
import { isLoopbackUrl } from '../http/http-address.js';

/** A server that keeps notes. */
export interface NotingServer {
  readonly dataFolder: string;
  /** Whether it would found a cluster without asking another server. */
  readonly mayFoundAlone: boolean;
}

/**
 * The notes of one server. A founder notes the other members. A member on loopback also notes its folder, so that a
 * developer who deletes all folders gets a new cluster.
 */
export class MemberNotes implements AsyncDisposable {
  /** The founder's note. */
  readonly path: string;
  readonly #server: NotingServer;
  #others: readonly string[] = [];
  readonly #noted = new Map<string, string>();
  #writes: Promise<unknown> = Promise.resolve();

  private constructor(server: NotingServer) {
    this.path = pathOf(server.dataFolder);
    this.#server = server;
  }

  /** Undefined if the server may keep no notes. */
  static async open(server: NotingServer): Promise<MemberNotes | undefined> {
    if (server.dataFolder === '' || !may({ name: 'env' }, { name: 'sys', kind: 'homedir' })) return undefined;
    try {
      if (!may({ name: 'read', path: '/' }, { name: 'write', path: stateFolder() })) return undefined;
      const notes = new MemberNotes(server);
      if (server.mayFoundAlone) notes.#others = await remainingMembers(notes.path).catch(() => []);
      return notes;
    } catch {
      // The user has no home folder.
      return undefined;
    }
  }

  /** The addresses of the members that may still have the founder's cluster. */
  get others(): readonly string[] {
    return this.#others;
  }

  /** Call it whenever the members of a serving cluster may have changed. */
  update(own: string | undefined, others: readonly string[]): void {
    const { mayFoundAlone, dataFolder } = this.#server;
    if (mayFoundAlone) this.#write(this.path, others.join('\n'));
    if (others.length > 0 && own !== undefined && isLoopbackUrl(own)) this.#write(pathOf(own), dataFolder);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#writes;
  }

  #write(path: string, text: string): void {
    if (text === this.#noted.get(path)) return;
    this.#noted.set(path, text);
    const write = async (): Promise<void> => {
      if (text === '') return rm(path, { force: true });
      await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      await writeFile(path, text, { flush: true });
    };
    this.#writes = this.#writes.then(write).catch(() => undefined);
  }
}

function pathOf(folderOrAddress: string): string {
  return join(stateFolder(), 'members', createHash('sha256').update(folderOrAddress).digest('hex').slice(0, 32));
}

/** Deno would ask its user for a permission that it lacks. */
function may(...permissions: DenoPermission[]): boolean {
  return permissions.every((permission) => (denoHere()?.permission(permission) ?? 'granted') === 'granted');
}

async function remainingMembers(path: string): Promise<readonly string[]> {
  const others = (await readFile(path, 'utf8')).split('\n').filter((address) => URL.canParse(address));
  const deleted = await Promise.all(others.map((address) => hasDeletedFolder(address).catch(() => false)));
  return deleted.every(Boolean) ? [] : others;
}

/** Whether a member on this computer no longer has the folder that it has noted. Rejects without its note. */
async function hasDeletedFolder(address: string): Promise<boolean> {
  const note = pathOf(address);
  const [folder, { mtimeMs }] = await Promise.all([readFile(note, 'utf8'), stat(note)]);
  // That file is written only when a folder is new.
  const [identity] = await Promise.allSettled([stat(join(folder, 'identity', 'catalog'))]);
  return identity.status === 'rejected' || identity.value.mtimeMs > mtimeMs;
}
