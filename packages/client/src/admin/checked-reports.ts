import type {
  AddedMemberReport,
  MemberReport,
  MigrationReport,
  RebalanceReport,
  RepairReport,
  SplitReport,
  StoreReport,
  VshardReport,
} from '@flotilla/kv/protocol';
import { unexpectedResponse } from '../client-errors.js';
import type { NodeReport } from './node-report.js';

type Fields = Readonly<Record<string, unknown>>;

/** Validates a node status. @throws {FlotillaError} UnexpectedResponse */
export function nodeReport(from: string, value: unknown): NodeReport {
  const fields = record(from, value);
  number(from, fields, 'id');
  text(from, fields, 'lifecycle');
  list(from, fields, 'addresses');
  for (const group of list(from, fields, 'groups')) {
    const report = record(from, group);
    for (const name of ['group', 'leader', 'term', 'commitIndex', 'appliedIndex', 'vshardCount']) {
      number(from, report, name);
    }
    list(from, report, 'voters');
    list(from, report, 'learners');
  }
  for (const peer of list(from, fields, 'peers')) {
    const report = record(from, peer);
    number(from, report, 'id');
    text(from, report, 'state');
    list(from, report, 'addresses');
  }
  return value as NodeReport;
}

/** The members that a node knows. @throws {FlotillaError} UnexpectedResponse */
export function memberReports(from: string, value: unknown): readonly MemberReport[] {
  return array(from, value).map((member) => {
    const fields = record(from, member);
    number(from, fields, 'id');
    text(from, fields, 'state');
    for (const name of ['addresses', 'voterOf', 'learnerOf', 'leaderOf']) list(from, fields, name);
    // Nodes without support for pins omit the field.
    const spkiPins = fields['spkiPins'] === undefined ? [] : list(from, fields, 'spkiPins');
    return { ...fields, spkiPins } as MemberReport;
  });
}

/** Validates the answer to `members.add`. @throws {FlotillaError} UnexpectedResponse */
export function addedMember(from: string, value: unknown): AddedMemberReport {
  const fields = record(from, value);
  number(from, fields, 'nodeId');
  text(from, fields, 'clusterId');
  list(from, fields, 'seeds');
  return value as AddedMemberReport;
}

/** What a sweep of the rebalancer did. @throws {FlotillaError} UnexpectedResponse */
export function rebalanceReport(from: string, value: unknown): RebalanceReport {
  const fields = record(from, value);
  number(from, fields, 'at');
  number(from, fields, 'times');
  text(from, fields, 'outcome');
  text(from, fields, 'remark');
  for (const move of list(from, fields, 'moves')) {
    const parts = record(from, move);
    number(from, parts, 'group');
    number(from, parts, 'to');
    text(from, parts, 'reason');
  }
  return value as RebalanceReport;
}

/** Several of them. @throws {FlotillaError} UnexpectedResponse */
export function rebalanceReports(from: string, value: unknown): readonly RebalanceReport[] {
  return array(from, value).map((report) => rebalanceReport(from, report));
}

/** @throws {FlotillaError} UnexpectedResponse */
export function splitReport(from: string, value: unknown): SplitReport {
  const fields = record(from, value);
  number(from, fields, 'child');
  list(from, fields, 'vshards');
  return value as SplitReport;
}

/** @throws {FlotillaError} UnexpectedResponse */
export function migrationReport(from: string, value: unknown): MigrationReport {
  const fields = record(from, value);
  number(from, fields, 'group');
  list(from, fields, 'voters');
  return value as MigrationReport;
}

/** @throws {FlotillaError} UnexpectedResponse */
export function repairReport(from: string, value: unknown): RepairReport {
  const fields = record(from, value);
  list(from, fields, 'lostNodes');
  for (const group of list(from, fields, 'groups')) {
    const parts = record(from, group);
    number(from, parts, 'group');
    number(from, parts, 'node');
    text(from, parts, 'source');
  }
  return value as RepairReport;
}

/** The stores of a node. @throws {FlotillaError} UnexpectedResponse */
export function storeReports(from: string, value: unknown): readonly StoreReport[] {
  for (const store of array(from, value)) {
    const fields = record(from, store);
    for (const name of ['group', 'revision', 'keys', 'bytes']) number(from, fields, name);
  }
  return value as readonly StoreReport[];
}

/** The vShards of a node. @throws {FlotillaError} UnexpectedResponse */
export function vshardReports(from: string, value: unknown): readonly VshardReport[] {
  for (const vshard of array(from, value)) {
    const fields = record(from, vshard);
    for (const name of ['vshard', 'requests', 'keys', 'bytes']) number(from, fields, name);
  }
  return value as readonly VshardReport[];
}

function record(from: string, value: unknown): Fields {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields;
  throw unexpected(from, 'expected an object');
}

function array(from: string, value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw unexpected(from, 'expected an array');
}

function list(from: string, fields: Fields, name: string): readonly unknown[] {
  if (Array.isArray(fields[name])) return fields[name];
  throw unexpected(from, `no list ${name}`);
}

function number(from: string, fields: Fields, name: string): void {
  if (typeof fields[name] !== 'number') throw unexpected(from, `no number ${name}`);
}

function text(from: string, fields: Fields, name: string): void {
  if (typeof fields[name] !== 'string') throw unexpected(from, `no text ${name}`);
}

function unexpected(from: string, reason: string): Error {
  return unexpectedResponse(from, new Error(reason), 'unknown');
}
