import type { SeedRange, Subject } from '@flotilla/simulator';
import {
  asynchronousSubject,
  automaticBackupSubject,
  backupSubject,
  bankSubject,
  canarySubject,
  databaseSubject,
  deploySubject,
  diskSubject,
  engineSplitSubject,
  kvSubject,
  machineDeploySubject,
  mistakeSubject,
  searchSubject,
  shopSubject,
  splitBackupSubject,
  tenantSplitSubject,
  tenantSubject,
  warehouseSubject,
} from '@flotilla/simulator/internal';
import { InvalidArgumentError } from 'commander';

/** `7`: an integer of 0 or more. */
export function wholeNumber(text: string): number {
  const number = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(number)) return number;
  throw new InvalidArgumentError('Expected an integer of 0 or more.');
}

/** `0.5`: a number greater than 0. */
export function positiveNumber(text: string): number {
  const number = Number(text);
  if (/^\d+(\.\d+)?$/.test(text) && number > 0) return number;
  throw new InvalidArgumentError('Expected a number greater than 0.');
}

/** `1..20`: a range of seeds, including both ends. */
export function seedRange(text: string): SeedRange {
  const match = /^(\d+)\.\.(\d+)$/.exec(text);
  if (match === null) throw new InvalidArgumentError('Expected a range of seeds, such as 1..20.');
  const [from, to] = [wholeNumber(match[1] ?? ''), wholeNumber(match[2] ?? '')];
  if (from > to) throw new InvalidArgumentError('The range is empty: its start is after its end.');
  return { from, to };
}

/** `3,7`: numbers of actions. `none`: an empty list. */
export function actionNumbers(text: string): number[] {
  return text === 'none' ? [] : text.split(',').map(wholeNumber);
}

/** `cut,crash`: kinds of fault. `none`: an empty list. */
export function faultKinds(text: string): string[] {
  return text === 'none' ? [] : text.split(',');
}

export function mode(text: string): 'safety' | 'liveness' {
  if (text === 'safety' || text === 'liveness') return text;
  throw new InvalidArgumentError('Expected safety or liveness.');
}

/** What runs on the nodes. */
export type SubjectName =
  | 'kv'
  | 'machine'
  | 'bank'
  | 'shop'
  | 'search'
  | 'backups'
  | 'disk'
  | 'async-disk'
  | 'async-memory'
  | 'engine-splits'
  | 'tenants'
  | 'tenant-splits'
  | 'deploys'
  | 'mistakes'
  | 'canary'
  | 'machine-deploys'
  | 'databases'
  | 'automatic-backups'
  | 'backup-splits';

const SUBJECTS: Readonly<Record<SubjectName, () => Subject | Promise<Subject>>> = {
  kv: (): Subject => kvSubject,
  machine: warehouseSubject,
  bank: bankSubject,
  shop: shopSubject,
  search: searchSubject,
  backups: backupSubject,
  disk: diskSubject,
  'async-disk': (): Subject => asynchronousSubject('disk'),
  'async-memory': (): Subject => asynchronousSubject('memory'),
  'engine-splits': engineSplitSubject,
  tenants: tenantSubject,
  'tenant-splits': tenantSplitSubject,
  deploys: deploySubject,
  mistakes: mistakeSubject,
  canary: canarySubject,
  'machine-deploys': machineDeploySubject,
  databases: databaseSubject,
  'automatic-backups': automaticBackupSubject,
  'backup-splits': splitBackupSubject,
};

export function subjectName(text: string): SubjectName {
  if (Object.hasOwn(SUBJECTS, text)) return text as SubjectName;
  throw new InvalidArgumentError(`Expected one of ${Object.keys(SUBJECTS).join(', ')}.`);
}

export async function subjectOf(name: SubjectName = 'kv'): Promise<Subject> {
  return await SUBJECTS[name]();
}

export function extent(text: string): 'named' | 'all' {
  if (text === 'named' || text === 'all') return text;
  throw new InvalidArgumentError('Expected named or all.');
}

/** The most servers that a cluster admits. */
const SERVERS_MAX = 64;

/** `5,20,50`: numbers of servers. */
export function clusterSizes(text: string): readonly number[] {
  const sizes = text.split(',').map(wholeNumber);
  if (sizes.every((size) => size >= 1 && size <= SERVERS_MAX)) return sizes;
  throw new InvalidArgumentError(`Expected numbers from 1 to ${SERVERS_MAX}.`);
}
