import { FlotillaAdmin, type MemberReport } from '@flotilla/client/internal';
import { isFlotillaError } from '@flotilla/errors';
import { sleep } from '@flotilla/fleet';
import { systemRuntime } from '@flotilla/runtime/system';
import { webSocketTransport } from '@flotilla/transport-ws';
import type { Testbed } from '../processes/testbed.js';
import type { Member } from '../processes/member.js';

/** Time limit for one attempt of a membership change, in ms. It is repeated until it succeeds. */
const ATTEMPT_MS = 15_000;
/** Pause between two attempts, in ms. */
const REST_MS = 300;

/** A membership change that was started and must be completed, however many attempts it takes. */
interface Change {
  /** The node to remove. */
  readonly leaving: number;
  /** The process of the node that replaces it, if any. */
  readonly by: Member | undefined;
  /** The place that becomes free when the change is complete. */
  readonly vacate: Member | undefined;
}

/**
 * Changes the members of the cluster as a human operator would: starts processes, requests changes, and repeats
 * requests that failed.
 */
export class Operator {
  /** Errors of failed attempts, to analyse a run that did not settle. */
  readonly errors: string[] = [];
  readonly #fleet: Testbed;
  #change: Change | undefined;

  constructor(fleet: Testbed) {
    this.#fleet = fleet;
  }

  /** Whether its place is part of an incomplete change. */
  isChanging(server: Member): boolean {
    return this.#change?.by === server || this.#change?.vacate === server;
  }

  /** The seed addresses for new processes. */
  get seeds(): string[] {
    return this.#fleet.list.filter((server) => server.isTaken).map((server) => server.listen);
  }

  /** Completes the change that was started. Returns false if the signal aborted first. */
  async finish(signal: AbortSignal): Promise<boolean> {
    for (let change = this.#change; change !== undefined; change = this.#change) {
      if (signal.aborted) return false;
      if (await this.#attempt(change, signal)) {
        await change.vacate?.vacate();
        this.#change = undefined;
      } else await sleep(REST_MS, signal);
    }
    return true;
  }

  /** Starts a process with an empty disk and waits until it is ready. Returns false if the signal aborted first. */
  async join(server: Member, signal: AbortSignal): Promise<boolean> {
    while (!signal.aborted) {
      // Restarts a process that gave up joining or was killed in the meantime.
      server.start({ seeds: this.seeds.filter((seed) => seed !== server.listen) });
      server.allowExit();
      const report = await server.status().catch(() => undefined);
      if (report?.lifecycle === 'ready') {
        server.forbidExit();
        return true;
      }
      await sleep(REST_MS, signal);
    }
    return false;
  }

  /** Removes the member at a place, or replaces it `by` another running process. The place is free afterwards. */
  async remove(server: Member, signal: AbortSignal, by?: Member): Promise<boolean> {
    const leaving = await idOf(server);
    if (leaving === undefined) return false;
    this.#change = { leaving, by, vacate: server };
    return await this.finish(signal);
  }

  /** Kills a process, deletes its data, lets it join as a new node, and replaces the old node by it. */
  async replaceWiped(server: Member, signal: AbortSignal): Promise<boolean> {
    const leaving = await idOf(server);
    if (leaving === undefined) return false;
    this.#change = { leaving, by: server, vacate: undefined };
    await server.kill();
    await server.disk.wipe();
    return await this.finish(signal);
  }

  /**
   * Removes members that no process represents any more, such as one whose data was deleted before its id was known.
   */
  async sweep(signal: AbortSignal): Promise<boolean> {
    const present = await this.#idsOfAll(signal);
    if (present === undefined) return false;
    for (const member of await this.#members()) {
      if (member.state === 'decommissioned' || present.has(member.id)) continue;
      this.#change = { leaving: member.id, by: undefined, vacate: undefined };
      if (!(await this.finish(signal))) return false;
    }
    return true;
  }

  /** The node ids of all processes, once all are ready; `undefined` if the signal aborted first. */
  async #idsOfAll(signal: AbortSignal): Promise<ReadonlySet<number> | undefined> {
    for (; !signal.aborted; await sleep(REST_MS, signal)) {
      const taken = this.#fleet.list.filter((server) => server.isTaken);
      // Starts processes that were still exiting when they should have been started.
      for (const server of taken) server.start({ seeds: this.seeds });
      const reports = await this.#fleet.statuses();
      const areReady = reports.every(({ lifecycle }) => lifecycle === 'ready');
      if (areReady && reports.length === taken.length) return new Set(reports.map(({ id }) => id));
    }
    return undefined;
  }

  /** Transfers the leadership of a group. Returns false if that failed. */
  async transfer(group: number, to: number): Promise<boolean> {
    const timeoutMs = 3_000;
    return await this.#ask('transfer', async (admin) => await admin.transfer(group, to, { timeoutMs }));
  }

  async #attempt({ leaving, by, vacate }: Change, signal: AbortSignal): Promise<boolean> {
    // A removed process exits, either after a signal or by itself when it learns that it was removed.
    vacate?.allowExit();
    if (by !== undefined && !(await this.join(by, signal))) return false;
    const coming = by === undefined ? undefined : await idOf(by);
    if (by !== undefined && coming === undefined) return false;
    const options = { timeoutMs: ATTEMPT_MS };
    const isDone = await this.#ask(`removing node ${leaving}`, async (admin) => {
      if (coming === undefined) await admin.members.remove(leaving, options);
      else await admin.members.replace(leaving, coming, options);
    });
    return isDone || (await this.#isOut(leaving));
  }

  async #isOut(leaving: number): Promise<boolean> {
    const members = await this.#members();
    const member = members.find(({ id }) => id === leaving);
    if (members.length === 0) return false;
    return member === undefined || (member.state === 'decommissioned' && member.voterOf.length === 0);
  }

  async #members(): Promise<readonly MemberReport[]> {
    let members: readonly MemberReport[] = [];
    await this.#ask('listing the members', async (admin) => {
      members = await admin.members.list({ timeoutMs: 3_000 });
    });
    return members;
  }

  async #ask(what: string, request: (admin: FlotillaAdmin) => Promise<unknown>): Promise<boolean> {
    await using transport = webSocketTransport({ runtime: systemRuntime });
    try {
      await using admin = FlotillaAdmin.open({
        endpoints: this.#fleet.endpoints,
        transports: [transport],
        runtime: systemRuntime,
      });
      await request(admin);
      return true;
    } catch (error) {
      if (!isFlotillaError(error)) throw error;
      this.errors.push(`${what}: ${error.message}`);
      return false;
    }
  }
}

/** The node id of a process; `undefined` if it does not answer. */
async function idOf(server: Member): Promise<number | undefined> {
  const report = await server.status().catch(() => undefined);
  return report === undefined || report.id === 0 ? undefined : report.id;
}
