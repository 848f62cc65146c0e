import { execFileSync } from 'node:child_process';
import { FlotillaError } from '@flotilla/errors';
import { LocalCluster } from '@flotilla/testing';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { steppedRuntime } from '../../../../packages/1-basics/runtime/test/stepped-runtime.js';
import { keyWords } from '../output/shell-words.js';
import { prepareUndo, undoCommand } from './undo-point.js';

const POINT = { to: '/my backups', cluster: 'c1', time: '2027-01-03T14:04:00.123Z', timeMs: 1, isComplete: true };
const OPTIONS = { timeoutMs: 1_000, point: true };
const { signal } = new AbortController();

const runtime = steppedRuntime();
const cluster = await LocalCluster.start({ nodes: 1, runtime });
afterAll(() => cluster.stop().finally(() => runtime[Symbol.asyncDispose]()));

function clientWith(backups: object | undefined, backupNow: () => Promise<unknown>) {
  vi.spyOn(cluster.client.admin, 'statuses').mockResolvedValue([{ reachable: true, report: { backups } }] as never);
  vi.spyOn(cluster.client.admin, 'backupNow').mockImplementation(backupNow as never);
  return cluster.client;
}

afterEach(() => {
  process.exitCode = undefined;
  vi.restoreAllMocks();
});

test('a point is taken only with automatic backups, and not with --no-point', async () => {
  const take = async () => POINT;
  expect(await prepareUndo(clientWith({}, take), OPTIONS, signal)).toEqual({ point: POINT });
  expect(await prepareUndo(clientWith(undefined, take), OPTIONS, signal)).toEqual({ point: undefined });
  expect(await prepareUndo(clientWith({}, take), { ...OPTIONS, point: false }, signal)).toEqual({ point: undefined });
});

test('if the bucket takes no point, the operator is told, and the restore goes on only with consent', async () => {
  const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const failure = new FlotillaError('StorageFailed', { message: 'status 403', details: { operation: 'backup' } });
  const client = clientWith({}, () => Promise.reject(failure));
  expect(await prepareUndo(client, { ...OPTIONS, yes: true }, signal)).toEqual({ failure: 'status 403' });
  expect(written.mock.calls.join()).toContain('status 403');
  expect(await prepareUndo(client, OPTIONS, signal)).toBeUndefined();
});

test.skipIf(process.platform === 'win32')('a shell reads the command to undo word for word', () => {
  const keys = ["-it's $(echo mine)", 'a;b'];
  const options = { ...OPTIONS, endpoints: 'ws://a:1,ws://b:1', allowPlain: true };
  const command = undoCommand({ point: POINT }, options, (to) => ['tenant', 'restore', to, ...keyWords(keys)]);
  const words = execFileSync('sh', ['-c', `printf '%s\\n' ${command}`], { encoding: 'utf8' });
  const flags = `--at ${POINT.time} --cluster c1 --endpoints ws://a:1,ws://b:1 --allow-plain --`.split(' ');
  expect(words.trimEnd().split('\n')).toEqual(['flotilla', 'tenant', 'restore', '/my backups', ...flags, ...keys]);
});
