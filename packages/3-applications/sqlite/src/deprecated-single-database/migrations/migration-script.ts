// How a migration runs, in its trial and on each replica. These rules are part of the format of the log.
import {
  actionOf,
  DEFAULT_NAME_RULES,
  NOTE_MIGRATION,
  type Step,
  stepsOf,
  temporaryObjects,
  type Write,
} from '@flotilla/sqlite-engine/internal';
import type { OpenDatabase } from '../connection/open-database.js';
import { digestOf } from '../connection/row-digest.js';
import type { Written } from '../connection/sql-writer.js';
import type { SqlValue } from '../../sqlite-api.js';

/** Runs a step that writes, or one that only reads. */
export interface StepRunner {
  write(write: Write, tokens: readonly string[]): Written;
  read(sql: string): void;
}

/** Runs a script, drops its temporary objects, and notes that it has run. Returns the digest of all its writes. */
export function runScript({ connection }: OpenDatabase, number: number, script: string, runner: StepRunner): number {
  let digest = 0;
  const write = ({ sql, tokens }: Step, ...values: SqlValue[]): void => {
    digest = digestOf([digest, runner.write({ sql, named: undefined, values, ...DEFAULT_NAME_RULES }, tokens).digest]);
  };
  for (const step of stepsOf(script)) {
    const action = actionOf(step);
    if (action === 'write') write(step);
    else if (action === 'read') runner.read(step.sql);
  }
  for (const sql of temporaryObjects(connection)) write({ sql, tokens: [] });
  write({ sql: NOTE_MIGRATION, tokens: [] }, number, script);
  return digest;
}
