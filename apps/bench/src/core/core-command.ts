import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { median } from '../figures/load.js';
import type { Flags, Measurement } from '../figures/measurement.js';
import type { Cell, Table } from '../figures/table.js';
import { buildGoProgram, type Unmeasured } from '../peers/go-program.js';
import type { CoreShape } from './core-shape.js';

export const CORE: Measurement = {
  name: 'core',
  description: `Measures how many entries of 256 bytes groups of three nodes commit and apply per second of CPU time, in one thread,
without disk and encoding, in turns with etcd/raft. Modes: one call per proposal, or one call per batch. Payloads
of our core: a new array per entry, as in etcd/raft, or parts of larger arrays, as in a real node.`,
  flags: { groups: '1,64', batches: '1,16,64', modes: 'calls,one', payloads: 'own,slab', seconds: '0.5', runs: '3' },
  measure: (flags) => Promise.resolve(compareCores(flags, measureInProcess, buildEtcdRaft)),
};

/** Measures all combinations. Each kind of payload has its own columns. */
export function compareCores(
  flags: Flags,
  measure: (shape: CoreShape) => readonly number[],
  buildPeer: typeof buildEtcdRaft,
): Table {
  const payloads = flags.choices('payloads', ['own', 'slab']);
  const length = { seconds: flags.number('seconds'), runs: flags.number('runs') };
  const combinations = flags
    .choices('modes', ['calls', 'one'])
    .flatMap((mode) => flags.numbers('groups').map((groups) => ({ mode, groups })))
    .flatMap((each) => flags.numbers('batches').map((batch) => ({ ...each, batch })));
  const built = buildPeer();
  using peer = built.isMeasured ? built : undefined;
  const rows = combinations.map((combination) => {
    const theirs = median(peer?.measure({ ...combination, ...length, payload: 'own' }) ?? []);
    const row: Record<string, Cell> = { ...combination, 'etcd/raft': theirs };
    for (const payload of payloads) {
      const ours = median(measure({ ...combination, ...length, payload }));
      row[payload] = ours;
      row[`${payload} ratio`] = ours / theirs;
    }
    return row;
  });
  const absence = built.isMeasured ? [] : [`etcd/raft was not measured: ${built.reason}`];
  return { rows, notes: ['Entries per second of CPU time.', ...absence] };
}

function measureInProcess(shape: CoreShape): readonly number[] {
  const program = fileURLToPath(new URL('./core/cell.js', import.meta.url));
  const output = execFileSync(process.execPath, [program, JSON.stringify(shape)], { encoding: 'utf8' });
  return JSON.parse(output) as readonly number[];
}

/** A built program. Disposing deletes it. */
interface EtcdRaft extends Disposable {
  readonly isMeasured: true;
  /** Entries per second of CPU time, for each run. */
  measure(shape: CoreShape): readonly number[];
}

/** Builds a small program that uses etcd/raft in a temporary folder. Requires Go. */
function buildEtcdRaft(): EtcdRaft | Unmeasured {
  const program = buildGoProgram('etcd-raft');
  if (!program.isMeasured) return program;
  return {
    ...program,
    measure: ({ groups, batch, mode, seconds, runs }) => {
      const args = Object.entries({ groups, batch, mode, seconds, runs }).map(([name, value]) => `-${name}=${value}`);
      // A single processor, as for our core. The time of the garbage collector is included in both.
      const env = { ...process.env, GOMAXPROCS: '1' };
      const output = execFileSync(program.path, args, { env, encoding: 'utf8' });
      return JSON.parse(output) as readonly number[];
    },
  };
}
