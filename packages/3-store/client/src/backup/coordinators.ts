import { type FlotillaError, isFlotillaError, notReady, toFlotillaError } from '@flotilla/errors/internal';
import type { GroupAtMoment, Moment } from '@flotilla/protocol/internal';
import { delay } from '@flotilla/runtime';
import type { NodeAnswer } from '../admin/admin-api.js';
import { type AdminCaller, callToolAt } from '../admin/admin-caller.js';
import { callerOf } from '../admin/flotilla-admin.js';
import { attemptLimitMs, type Backoff, backoffMs } from '../connection/backoff.js';
import { type GroupExportParts, untilReadable } from '../data/group-export.js';
import { failureKind } from '../request/retry-rules.js';
import { type BackupContext, exportPartsOf } from './backup-source.js';

/** Writers catch up during the pauses between two attempts. */
const BACKOFF: Backoff = { firstMs: 50, maxMs: 500 };
/** A coordinator needs two round trips between servers for each of its three rounds. Two more are a margin. */
const ROUND_TRIPS = 8;

/** Groups that are copied at different moments can lose messages, so only a stale backup does without a moment. */
export function noMoment(step: string): FlotillaError {
  return notReady(`the servers could not ${step}. Try again. A stale backup needs no moment, but is not exact`);
}

/** Has a server coordinate a backup. After a failure it turns to the next, since that server may be cut off. */
export class Coordinators {
  readonly #context: BackupContext;
  readonly #parts: GroupExportParts;
  readonly #caller: AdminCaller;
  readonly #endpoints: readonly string[];
  readonly #attemptMs: number;
  #failures = 0;
  #timeouts = 0;

  /** @param answers - At least one of them is reachable */
  constructor(context: BackupContext, answers: readonly NodeAnswer[]) {
    this.#context = context;
    this.#parts = exportPartsOf(context);
    this.#caller = callerOf(context.client.admin);
    const servers = answers.filter((answer) => answer.reachable);
    this.#endpoints = servers.map(({ endpoint }) => endpoint);
    // Pages have no address. They may be far away, but lead no group.
    const peers = servers.flatMap(({ report }) => report.peers).filter(({ addresses }) => addresses.length > 0);
    const roundTripMs = Math.max(0, ...peers.map((peer) => peer.roundTripMs ?? 0));
    this.#attemptMs = this.#parts.settings.attemptTimeoutMs + Math.ceil(ROUND_TRIPS * roundTripMs);
  }

  /**
   * Waits for elections and splits to end.
   *
   * @throws {FlotillaError} Timeout if a group has no quorum; NotReady if the servers find no moment in time
   */
  async findMoment(): Promise<Moment> {
    const { client, runtime, timeoutMs, signal } = this.#context;
    try {
      let found = await this.#begin();
      if (found !== undefined) return found;
      // The time counts only once all groups have a quorum. Otherwise one that returns late would fail the backup.
      await Promise.all(client.layout.groups.map((group) => untilReadable(this.#parts, group, { timeoutMs, signal })));
      const deadline = runtime.now() + timeoutMs;
      for (let failures = 1; found === undefined && runtime.now() < deadline; failures++) {
        await delay(runtime, backoffMs(runtime, BACKOFF, failures), signal);
        found = await this.#begin();
      }
      if (found === undefined) throw noMoment('find a moment that is common to all groups, as when links are down');
      return found;
    } finally {
      this.#parts.waitsFor(undefined);
    }
  }

  /** Makes one attempt. Resolves to undefined if it has failed, and another may succeed. */
  async #begin(): Promise<Moment | undefined> {
    const { signal } = this.#context;
    try {
      return await this.#ask((at, timeoutMs) => callToolAt(this.#caller, at, 'backupBegin', {}, { timeoutMs, signal }));
    } catch (error) {
      const failure = toFlotillaError(error);
      if (signal.aborted || failure.code === 'IncompatibleVersion' || failureKind(failure) === 'refused') throw failure;
      this.#parts.waitsFor(failure);
      return undefined;
    }
  }

  /** Has the servers keep these groups of a moment. Never rejects. */
  keep(id: number, groups: readonly GroupAtMoment[]): Promise<void> {
    const kept = this.#ask((at, timeoutMs) =>
      callToolAt(this.#caller, at, 'backupKeep', { id, groups }, { timeoutMs }),
    );
    // The next renewal makes up for one that has failed, and pins that nobody releases expire.
    return kept.catch(() => undefined);
  }

  /** Sets the time of the last backup. The backup is valid without that, so each server gets one try. */
  async record(): Promise<void> {
    const { signal } = this.#context;
    for (let left = this.#endpoints.length; left > 0; left--) {
      const asked = this.#ask((at, timeoutMs) =>
        callToolAt(this.#caller, at, 'backupRecord', {}, { timeoutMs, signal }),
      );
      const [{ status }] = await Promise.allSettled([asked]);
      if (status === 'fulfilled') return;
    }
  }

  async #ask<T>(call: (endpoint: string, timeoutMs: number) => Promise<T>): Promise<T> {
    const endpoint = this.#endpoints[this.#failures % this.#endpoints.length] as string;
    const limitMs = Math.min(attemptLimitMs(this.#attemptMs, this.#timeouts + 1), this.#context.timeoutMs);
    try {
      return await call(endpoint, limitMs);
    } catch (error) {
      this.#failures++;
      if (isFlotillaError(error, 'Timeout')) this.#timeouts++;
      throw error;
    }
  }
}
