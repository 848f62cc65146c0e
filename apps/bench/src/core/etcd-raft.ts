import { execFileSync } from 'node:child_process';
import { buildGoProgram, type Unmeasured } from '../go/go-program.js';
import type { CoreShape } from './core-shape.js';
import { GO_MOD, GO_PROGRAM } from './etcd-raft-program.js';
import { peerWords } from './parse-shape.js';

/** A built program. Disposing deletes it. */
export interface EtcdRaft extends Disposable {
  readonly isMeasured: true;
  /** Entries per second of CPU time, for each run. */
  measure(shape: CoreShape): readonly number[];
}

/** Builds a small program that uses etcd/raft in a temporary folder. Requires Go. */
export function buildEtcdRaft(): EtcdRaft | Unmeasured {
  const program = buildGoProgram({ 'go.mod': GO_MOD, 'main.go': GO_PROGRAM });
  if (!program.isMeasured) return program;
  return {
    ...program,
    measure: (shape) => {
      // A single processor, as for our core. The time of the garbage collector is included in both.
      const env = { ...process.env, GOMAXPROCS: '1' };
      const output = execFileSync(program.path, peerWords(shape), { env, encoding: 'utf8' });
      return JSON.parse(output) as readonly number[];
    },
  };
}
