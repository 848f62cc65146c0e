import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { discover } from './discover.js';
import { describeFile, describeTally, runFile, tally } from './run-file.js';

/** The environment of the command. */
export interface CliEnvironment {
  /**
   * ETCD_RAFT_TESTDATA: the folder to read. INIT_CWD: the folder in which npm was started; relative paths start there.
   */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The folder to read if neither an argument nor ETCD_RAFT_TESTDATA names one. */
  readonly defaultFolder: string;
  readonly print: (line: string) => void;
}

const USAGE = `usage: etcd-files [FOLDER]

Runs the data-driven tests of etcd/raft against raft-core and compares each answer exactly.
FOLDER contains the folders quorum, confchange and interaction. A checkout of etcd-io/raft and any of its folders work too.
Default: the folder in ETCD_RAFT_TESTDATA, else ../shared/etcd-raft next to the repository.`;

/**
 * The command `etcd-files`. Prints one line per file, each difference as a diff, and the totals in the last line.
 * Returns the exit code: 0 if all directives passed, else 1.
 */
export function runCli(words: readonly string[], { environment, defaultFolder, print }: CliEnvironment): number {
  const [word, ...more] = words;
  if (word === '--help' || word === '-h') {
    print(USAGE);
    return 0;
  }
  if (more.length > 0 || word?.startsWith('-') === true) {
    print(USAGE);
    print(describeTally({ passed: 0, failed: 0 }));
    return 1;
  }
  const named = environment['ETCD_RAFT_TESTDATA'];
  const startedFrom = environment['INIT_CWD'] ?? '';
  const folder = resolve(startedFrom, word ?? (named === undefined || named === '' ? defaultFolder : named));
  if (statSync(folder, { throwIfNoEntry: false }) === undefined) {
    print(`${folder} does not exist; expected a folder with the data files of etcd/raft`);
    print(describeTally({ passed: 0, failed: 0 }));
    return 1;
  }
  return runFolder(folder, print);
}

function runFolder(folder: string, print: (line: string) => void): number {
  const { files, unreadable } = discover(folder);
  let passed = 0;
  let failed = 0;
  for (const file of files) {
    const outcomes = runFile(file);
    for (const line of describeFile(file.name, outcomes)) print(line);
    const counted = tally(outcomes);
    passed += counted.passed;
    failed += counted.failed;
  }
  for (const { name, reason } of unreadable) print(`${name}: cannot be run: ${reason}`);
  if (files.length === 0) print(`${folder}: no data files of etcd/raft found`);
  failed += unreadable.length;
  print(describeTally({ passed, failed }));
  return failed > 0 || files.length === 0 ? 1 : 0;
}
