import { equals } from '@flotilla/bytes/internal';
import { isBytes, shown } from '@flotilla/errors/internal';
import { turn } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import { chunksAround, chunksOf, type Replica } from './replica.js';
import type { Checks, Trial } from './trial.js';
import { ContractViolation, shownBytes } from './violation.js';

/** A record holds the sessions and the idempotency keys. A length of this size does not fit into three bytes. */
const LARGE_RECORD_BYTES = 16 * 1_048_576;

export const DISK_CHECKS: Checks = {
  async 'open finds no record in an empty folder'(trial) {
    await expectRecord(trial.unopened(), undefined);
  },

  async 'open finds the record and the state of the last checkpoint'(trial) {
    const replica = await trial.usedReplica();
    const record = await replica.checkpoint();
    await replica.close();
    await expectCheckpoint(trial, trial.unopened(replica.folder), record, trial.all);
  },

  async 'a record may have many MiB, and a smaller one replaces it'(trial) {
    const replica = await trial.replicaAt(trial.all);
    for (const bytesMin of [LARGE_RECORD_BYTES, 256]) {
      const record = await replica.checkpoint(bytesMin);
      await replica.close();
      await expectRecord(replica, record);
    }
  },

  async 'close stores nothing'(trial) {
    for (const position of [0, trial.half]) {
      const replica = await trial.replicaAt(position);
      const record = position === 0 ? undefined : await replica.checkpoint();
      await trial.apply(replica, position, trial.all);
      await replica.close();
      await expectCheckpoint(trial, trial.unopened(replica.folder), record, position);
    }
  },

  async 'a closed machine opens again at its last checkpoint'(trial) {
    const replica = await trial.replicaAt(trial.half);
    const record = await replica.checkpoint();
    await trial.apply(replica, trial.half, trial.all);
    await replica.close();
    await expectCheckpoint(trial, replica, record, trial.half);
  },

  async 'a checkpoint survives a crash as soon as it has resolved'(trial) {
    const replica = await trial.usedReplica();
    const record = await replica.checkpoint();
    await expectCheckpoint(trial, afterCrash(trial, replica), record, trial.all);
  },

  async 'the commands after the last checkpoint do not survive a crash'(trial) {
    const replica = await trial.replicaAt(trial.half);
    const record = await replica.checkpoint();
    await trial.apply(replica, trial.half, trial.all);
    await expectCheckpoint(trial, afterCrash(trial, replica), record, trial.half);
  },

  async 'queries during a checkpoint see all commands'(trial) {
    const replica = await trial.usedReplica();
    const checkpoint = { hasEnded: false };
    const ask = async (): Promise<void> => {
      do {
        await trial.expectState(replica, trial.all, 'during a checkpoint');
        // Queries that are answered from memory would keep the checkpoint's I/O from finishing.
        await turn(systemRuntime);
      } while (!checkpoint.hasEnded);
    };
    const steps = [replica.checkpoint().finally(() => (checkpoint.hasEnded = true)), ask()];
    // The machine must not be closed while either step runs.
    await Promise.allSettled(steps);
    await Promise.all(steps);
  },

  async 'the checkpoint after a restore stores the restored state'(trial) {
    for (const position of [0, trial.half]) {
      const replica = await trial.usedReplica();
      await replica.restore(chunksOf(await trial.snapshotAt(position)));
      const record = await replica.checkpoint();
      await expectCheckpoint(trial, afterCrash(trial, replica), record, position);
    }
  },

  async 'open and restore succeed after a crash during a restore'(trial) {
    const snapshot = await trial.snapshotAt(trial.half);
    const replica = await trial.usedReplica();
    const restarted: Replica[] = [];
    await replica.restore(chunksAround(snapshot, () => restarted.push(afterCrash(trial, replica))));
    restarted.push(afterCrash(trial, replica));
    for (const next of restarted) {
      await next.open();
      await next.restore(chunksOf(snapshot));
      await next.checkpoint();
      await trial.expectToContinue(next, trial.half, 'after a crash and a repeated restore');
    }
  },
};

/** A new machine on the files that this replica would leave if its process died now. */
function afterCrash(trial: Trial, replica: Replica): Replica {
  return trial.unopened(trial.folders.copyOf(replica.folder));
}

async function expectCheckpoint(
  trial: Trial,
  replica: Replica,
  record: Uint8Array | undefined,
  position: number,
): Promise<void> {
  await expectRecord(replica, record);
  await trial.expectToContinue(replica, position, `after open at a checkpoint of ${position} commands`);
}

async function expectRecord(replica: Replica, expected: Uint8Array | undefined): Promise<void> {
  const found: unknown = await replica.open();
  if (expected === undefined ? found === undefined : isBytes(found) && equals(found, expected)) return;
  const show = (value: unknown): string => (isBytes(value) ? shownBytes(value) : shown(value));
  throw new ContractViolation(`open must resolve to the last record, ${show(expected)}, got ${show(found)}`);
}
