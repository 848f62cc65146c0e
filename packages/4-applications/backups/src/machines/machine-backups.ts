import type { ClusterNode } from '@flotilla/cluster';
import { METADATA_GROUP } from '@flotilla/routing';
import type { BackupSource } from '../schedule/backup-runs.js';
import { type DroppedBackups, droppedBackups } from '../schedule/dropped-backups.js';
import { LOCK_TTL_MS } from '../schedule/record-keys.js';
import { READ_RECORD } from './machine-requests.js';
import { MemberCalls } from './member-calls.js';
import { MomentService } from './moment-service.js';
import { RecordMachine } from './record-machine.js';
import { RegisterKeys } from './register-keys.js';
import type { SpoolParts } from './spooled-state.js';
import { writeMachinePoint } from './write-machine-point.js';

/** The part of a member in the backups of its cluster. */
export interface MemberSource extends BackupSource, Disposable {
  /** By its own replica of group 0, so nothing is sent. */
  dropped(): DroppedBackups | undefined;
}

/** Each member of a cluster of state machines over bytes needs one, also a member without the option `backups`. */
export class MachineBackups {
  readonly #parts: SpoolParts;
  #record = new RecordMachine();
  /** When the record has last changed, by the monotonic clock. A writer that was killed is still its holder. */
  #changedAt = -Infinity;

  constructor(parts: SpoolParts) {
    this.#parts = parts;
  }

  /** For the node's option `metadataStateMachine`. */
  newRecordMachine(): RecordMachine {
    this.#record = new RecordMachine(undefined, () => (this.#changedAt = this.#parts.runtime.now()));
    return this.#record;
  }

  /** Answers the requests of the writer until the result is disposed of. */
  serve(node: ClusterNode): MemberSource {
    const { runtime } = this.#parts;
    const calls = new MemberCalls(node, runtime);
    calls.serve(READ_RECORD, async (_, signal) => {
      await calls.services.readWithQuorum(METADATA_GROUP, signal);
      return this.#record.register;
    });
    const moments = new MomentService(calls, this.#parts);
    return {
      keys: new RegisterKeys(calls),
      writePoint: (context, output) => writeMachinePoint(calls, context, output),
      dropped: () => {
        if (!node.groupStatuses().some(({ group }) => group === METADATA_GROUP)) return undefined;
        const { holder, values } = this.#record.register;
        const hasWriter = holder !== 0 && runtime.now() < this.#changedAt + LOCK_TTL_MS;
        return hasWriter ? undefined : droppedBackups(node.clusterId ?? null, (key) => values.get(key));
      },
      [Symbol.dispose]: () => moments[Symbol.dispose](),
    };
  }
}
