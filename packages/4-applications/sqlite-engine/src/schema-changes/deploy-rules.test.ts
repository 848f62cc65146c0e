import { type DeployRecord, withDeploy } from '@flotilla/machine/internal';
import { checkAgainst, checkRenames } from '@flotilla/tenants/internal';
import { expect, test } from 'vitest';
import { differsInOrder } from '../running/empty-database.js';
import { TenantMigrations } from '../running/tenant-migrations.js';
import { migrationOf } from './migration-files.js';
import { identityOf } from './migration-identities.js';

/** By the name of their file, unless a deploy gives another name after `@`. */
const SQL: Record<string, string> = {
  table: 'CREATE TABLE guests (name)',
  phone: 'ALTER TABLE guests ADD phone',
  email: 'ALTER TABLE guests ADD email',
  rooms: 'CREATE TABLE rooms (name)',
  both: 'ALTER TABLE guests ADD phone; ALTER TABLE guests ADD email',
  rebuild: "CREATE TABLE next (name DEFAULT '?'); DROP TABLE guests; ALTER TABLE next RENAME TO guests",
  squash: 'CREATE TABLE guests (name, phone)',
  shout: "UPDATE guests SET name = name || '!'",
  louder: "UPDATE guests SET name = name || '!!'",
};
const marked = (name: string, mark: string, about?: string): string =>
  `-- flotilla: ${mark} ${about === undefined ? '' : identityOf(SQL[about]!).id}\n${SQL[name]}`;
Object.assign(SQL, {
  squashEdited: marked('squash', 'edited from', 'table'),
  louderEdited: marked('louder', 'edited'),
  louderEditedFrom: marked('louder', 'edited from', 'shout'),
  phoneAgain: marked('phone', 'reverted', 'phone'),
});

function deploy(releases: string): void {
  let record: DeployRecord | undefined;
  for (const [id, names] of releases.split(', ').entries()) {
    const files = names.split(' ').map((each) => each.split('@') as [text: string, name?: string]);
    const own = new TenantMigrations(files.map(([text, name = text]) => ({ ...migrationOf(name, SQL[text]!), name })));
    const release = { ...own.own, id, functions: [] };
    if (record !== undefined) checkAgainst(record, release, (order) => differsInOrder(own, order));
    if (record !== undefined) checkRenames(record, release);
    record = withDeploy(record, release, { member: 1, members: [1] });
  }
}

test.for([
  'table phone, table rooms phone',
  'table phone, table, table phone',
  'table phone, table, table email, table email phone',
  'table phone, table, table rebuild, table rebuild phoneAgain',
  'table shout, table, table louderEditedFrom',
  'table shout, table louderEditedFrom phone, table shout',
  'table shout, table@1 shout@2',
  'table shout, table louderEdited@shout, table louderEditedFrom@2, table louderEdited@shout',
])('these deploys pass: %s', (releases) => {
  expect(() => deploy(releases)).not.toThrow();
});

test.for<[string, string]>([
  ['table phone, table email phone', 'email'],
  ['table phone, squash', 'squash'],
  ['table phone, squashEdited', 'squashEdited'],
  ['table phone, table, table both', 'both'],
  ['table phone, table, table rebuild, table rebuild phone', 'phone'],
  ['table shout, table, table louderEdited', 'louderEdited'],
  ['table shout, table louderEdited@shout, table louderEdited@shout phone, table louderEdited@2 phone', '2'],
  ['table shout, table louderEditedFrom@shout, table, table louder@2', '2'],
])('the last of these deploys is refused: %s', ([releases, key]) => {
  const refusal = { code: 'InvalidConfig', details: expect.objectContaining({ key }) };
  expect(() => deploy(releases)).toThrow(expect.objectContaining(refusal));
});
