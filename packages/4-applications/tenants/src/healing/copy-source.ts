import { overloaded } from '@flotilla/errors/internal';
import type { Runtime } from '@flotilla/runtime';
import type { CopyQuestion, CopyStep } from '../format/file-pieces.js';
import type { TenantReplica } from '../replica/tenant-replica.js';
import { FileReading, STEP_PAGES } from './file-reading.js';

/** The copies of more than one step that a member serves at a time. */
const COPIES_MAX = 64;
/** A copy is forgotten if nobody asks for its next step within this time (ms). */
const IDLE_MS = 60_000;

interface Copy {
  readonly key: string;
  readonly replica: TenantReplica;
  readonly reading: FileReading;
  last: { readonly step: number; readonly answer: CopyStep; readonly at: number } | undefined;
}

/** Serves copies of tenants' files, step by step: to other members, to programs, and for backups. */
export class CopySource {
  readonly #runtime: Runtime;
  readonly #copies = new Map<string, Copy>();
  #begun = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** @throws {FlotillaError} StorageCorrupt, NotReady, Overloaded */
  answer(replica: TenantReplica, { key, id, step }: CopyQuestion): CopyStep {
    if (step === undefined) {
      this.#forget(id);
      return { kind: 'forgotten' };
    }
    const known = this.#copies.get(id);
    if (known?.key === key && known.last?.step === step) return known.last.answer;
    if ((known?.key ?? key) !== key || step !== (known?.last?.step ?? -1) + 1) return { kind: 'forgotten' };
    if (known === undefined && this.#copies.size >= COPIES_MAX && needsSlot(replica, key))
      throw overloaded('copies of tenants', COPIES_MAX);
    const copy = known ?? {
      key,
      replica,
      reading: new FileReading(replica, key, `${replica.folder}/copying/${this.#begun++}`),
      last: undefined,
    };
    this.#copies.set(id, copy);
    try {
      const answer = copy.reading.step();
      copy.last = { step, answer, at: this.#runtime.now() };
      if (answer.kind !== 'pieces' || answer.record !== undefined) this.#forget(id);
      return answer;
    } catch (error) {
      this.#forget(id);
      throw error;
    }
  }

  /** Also forgets the copies of a replica that has moved away, since no question reaches those any more. */
  forgetIdle(): void {
    for (const [id, { replica, last }] of this.#copies)
      if (!replica.isOpen || this.#runtime.now() - (last?.at ?? 0) > IDLE_MS) this.#forget(id);
  }

  #forget(id: string): void {
    this.#copies.get(id)?.reading[Symbol.dispose]();
    this.#copies.delete(id);
  }
}

/** Whether a copy would outlast its first step. */
function needsSlot({ large, directory }: TenantReplica, key: string): boolean {
  return large.isUnfinished(key) || (directory.get(key)?.pages ?? 0) > STEP_PAGES;
}
