import type { FlotillaError } from '@flotilla/errors';
import { toFlotillaError } from '@flotilla/errors/internal';
import type { GroupAtMoment, Moment } from '@flotilla/kv/internal/protocol';
import { delay, withDeadline } from '@flotilla/runtime';
import type { NodeAnswer } from '../admin/admin-api.js';
import type { AdminCaller } from '../admin/admin-caller.js';
import { callerOf } from '../admin/flotilla-admin.js';
import { callTimedOut } from '../client-errors.js';
import { attemptLimitMs, type Backoff, backoffMs } from '../connection/backoff.js';
import type { GroupExportParts } from '../data/group-export.js';
import { failureKind } from '../request/retry-rules.js';
import { type BackupContext, exportPartsOf } from './backup-source.js';

/** Writers catch up during the pauses between two attempts. */
const BACKOFF: Backoff = { firstMs: 50, maxMs: 500 };
/** A coordinator needs two round trips between servers for each of its three rounds. Two more are a margin. */
const ROUND_TRIPS = 8;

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

  /** Waits for elections and splits to end. Undefined if the servers are too old. @throws {FlotillaError} Timeout */
  findMoment(): Promise<Moment | undefined> {
    const { runtime, timeoutMs: ms, signal: outer } = this.#context;
    let last: FlotillaError | undefined;
    const expired = (): FlotillaError => callTimedOut('finding the moment of a backup', ms, 'definite', last);
    return withDeadline(runtime, { ms, signal: outer, expired }, async (signal) => {
      for (let attempt = 1; ; attempt++) {
        try {
          return await this.#ask((at, timeoutMs) => this.#caller.callAt(at, 'backupBegin', {}, { timeoutMs, signal }));
        } catch (error) {
          last = toFlotillaError(error);
          if (last.code === 'IncompatibleVersion') return undefined;
          if (signal.aborted || failureKind(last) === 'refused') throw last;
          this.#parts.waitsFor(last);
        }
        await delay(runtime, backoffMs(runtime, BACKOFF, attempt), signal);
      }
    }).finally(() => this.#parts.waitsFor(undefined));
  }

  /** Has the servers keep these groups of a moment. If it fails, the next call makes up for it, or the pins expire. */
  keep(id: number, groups: readonly GroupAtMoment[]): Promise<void> {
    const kept = this.#ask((at, timeoutMs) => this.#caller.callAt(at, 'backupKeep', { id, groups }, { timeoutMs }));
    return kept.catch(() => undefined);
  }

  /** Sets the time of the last backup. The backup is valid without that, so each server gets one try. */
  async record(): Promise<void> {
    const { signal } = this.#context;
    for (let left = this.#endpoints.length; left > 0; left--) {
      const asked = this.#ask((at, timeoutMs) => this.#caller.callAt(at, 'backupRecord', {}, { timeoutMs, signal }));
      const [{ status }] = await Promise.allSettled([asked]);
      if (status === 'fulfilled') return;
    }
  }

  async #ask<T>(call: (endpoint: string, timeoutMs: number) => Promise<T>): Promise<T> {
    const endpoint = this.#endpoints[this.#failures % this.#endpoints.length] as string;
    try {
      return await call(endpoint, attemptLimitMs(this.#attemptMs, this.#timeouts + 1));
    } catch (error) {
      this.#failures++;
      if (toFlotillaError(error).code === 'Timeout') this.#timeouts++;
      throw error;
    }
  }
}
