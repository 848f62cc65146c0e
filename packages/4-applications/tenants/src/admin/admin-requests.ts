// What a program or the command asks of the leader of a tenant.
import { decode, encode, toHex } from '@flotilla/bytes/internal';
import type { InstanceOptions } from '@flotilla/client';
import { type CallerParts, sendCalls } from '@flotilla/client/internal/machine';
import { malformed, notReady } from '@flotilla/errors/internal';
import type { RestoreOutcome } from '@flotilla/machine/internal';
import { settle } from '@flotilla/machine-format/internal';
import { ANY_VERSION, type Call, encodeBatch } from '@flotilla/protocol/internal';
import {
  ADDRESSED_QUESTION,
  type AddressedQuestion,
  type CopyStep,
  SERVED_STEP,
  type ServedStep,
} from '../format/file-pieces.js';
import { tenantName } from '../format/tenant-errors.js';
import { headOfTenant } from '../format/tenant-record.js';
import { CopyRoute } from './copy-route.js';
import { stepsOfCopy } from './copy-steps.js';
import { ADMIN_WRITE, type AdminWrite } from './admin-formats.js';

const UPLOAD_BYTES = 512 * 1_024;
/** Each change of the leader makes an upload begin anew. */
const UPLOADS_MAX = 10;
/** Without a timeout of its own, the last step gets a minute, and this much for each MiB (ms). */
const REPLACE_MS = { least: 60_000, perMebibyte: 1_000 };

/** A file that does not change while it is sent. */
export interface SourceFile {
  readonly size: number;
  read(offset: number, length: number): Promise<Uint8Array>;
}

/**
 * The steps of a copy of a tenant's file. The options are for each step.
 *
 * @param newest The node whose replica a stale copy must read, unless its file is damaged; 0 for any
 */
export function copyOfTenant(
  parts: CallerParts,
  key: string,
  options: InstanceOptions,
  newest: number = 0,
): AsyncGenerator<CopyStep, void, undefined> {
  const sendQuestion = async (question: AddressedQuestion, how: InstanceOptions): Promise<ServedStep> => {
    const call = { name: 'copy', args: encode(ADDRESSED_QUESTION, question) };
    const answer = await sendAdminRequest(parts, 'query', key, call, { ...how, near: question.node });
    return decode(SERVED_STEP, answer as Uint8Array, malformed('a step of a copy'));
  };
  const route = new CopyRoute(sendQuestion, options, newest);
  return stepsOfCopy(parts.runtime, key, (question) => route.ask(question));
}

/** Sends a file to the leader, which checks it, and makes it the tenant in one step. */
export async function replaceTenant(
  parts: CallerParts,
  key: string,
  { file, baseline }: { readonly file: SourceFile; readonly baseline: number },
  options: InstanceOptions,
): Promise<void> {
  await sendWithFiles(parts, key, [file], ([id = '']) => ({ kind: 'replace', id, size: file.size, baseline }), options);
}

/** The same for a tenant from a backup. Call it only after `canRestoreTimers`. @param work See `decodeSavedWork` */
export async function restoreTenant(
  parts: CallerParts,
  key: string,
  { file, work }: { readonly file: SourceFile; readonly work: Uint8Array },
  options: InstanceOptions,
): Promise<RestoreOutcome> {
  const read: SourceFile['read'] = async (offset, length) => work.subarray(offset, offset + length);
  const writeFor = ([id = '', workId = '']: readonly string[]): AdminWrite => ({
    kind: 'restore',
    id,
    size: file.size,
    workId,
    workSize: work.length,
  });
  const outcome = await sendWithFiles(parts, key, [file, { size: work.length, read }], writeFor, options);
  return outcome as RestoreOutcome;
}

/** Uploads files, and resolves to the outcome of the request that names them. */
async function sendWithFiles(
  parts: CallerParts,
  key: string,
  files: readonly SourceFile[],
  writeFor: (ids: readonly string[]) => AdminWrite,
  options: InstanceOptions,
): Promise<unknown> {
  const timeoutMs = timeoutFor(files.reduce((sum, { size }) => sum + size, 0));
  for (let upload = 0; upload < UPLOADS_MAX; upload++) {
    const uploads = files.map((file) => ({ file, id: toHex(parts.runtime.randomBytes(8)) }));
    let isKnown = true;
    for (const { file, id } of uploads) {
      for (let offset = 0; isKnown && offset < file.size; offset += UPLOAD_BYTES) {
        const bytes = await file.read(offset, Math.min(UPLOAD_BYTES, file.size - offset));
        isKnown = (await sendAdminWrite(parts, key, { kind: 'upload', id, offset, bytes }, options)) === true;
      }
    }
    const write = writeFor(uploads.map(({ id }) => id));
    const outcome = isKnown && (await sendAdminWrite(parts, key, write, { timeoutMs, ...options }));
    if (outcome !== false && outcome !== undefined) return outcome;
  }
  throw notReady(
    `the leader of ${tenantName(key)} has changed, or its disk has failed, during ${UPLOADS_MAX} uploads; nothing was changed`,
  );
}

export function sendAdminWrite(
  parts: CallerParts,
  key: string,
  write: AdminWrite,
  wait: InstanceOptions,
): Promise<unknown> {
  return sendAdminRequest(parts, 'call', key, { name: write.kind, args: encode(ADMIN_WRITE, write) }, wait);
}

/** For a step that writes a whole file of that size. */
export function timeoutFor(bytes: number): number {
  return Math.ceil(REPLACE_MS.least + (REPLACE_MS.perMebibyte * bytes) / 1_048_576);
}

export async function sendAdminRequest(
  { sender }: CallerParts,
  kind: 'call' | 'query',
  key: string,
  call: Call,
  { near = 0, ...options }: InstanceOptions & { readonly near?: number },
): Promise<unknown> {
  const body = encodeBatch({ version: ANY_VERSION, question: 'tenant', calls: [call] });
  const name = `the ${call.name} of ${tenantName(key)}`;
  const reply = await sendCalls(sender, { kind, headKey: headOfTenant(key), name, body, near }, options);
  const outcome = reply.kind === 'bare' ? reply.outcome : reply.kind === 'outcomes' ? reply.outcomes[0] : undefined;
  return outcome && settle(outcome);
}
