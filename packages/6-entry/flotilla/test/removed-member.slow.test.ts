// Real servers with certificates of their own, one of which an operator removes.
import { join } from 'node:path';
import { freePorts, temporaryFolder, until } from '@flotilla/fleet';
import { createAuthority, createLeaf, openAuthority } from '@flotilla/node/internal/issue';
import { expect, onTestFinished, test } from 'vitest';
import { connect, type FlotillaError, serve } from '../src/index.js';

async function scene(ofSecond: { readonly rejoinAfterRemoval?: boolean }) {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const [first = '', second = ''] = (await freePorts(2)).map((port) => `wss://127.0.0.1:${port}`);
  const made = await createAuthority('authority', 9, Date.now());
  const authority = await openAuthority(made.cert, made.key);
  const hosts = [{ type: 'ip', value: '127.0.0.1' }] as const;
  const request = { role: 'node', name: 'node', nodeId: undefined, hosts, audience: 'nodes', days: 1 } as const;
  const issue = async () => ({ ca: made.cert, ...(await createLeaf(authority, request, Date.now())) });
  const failures: FlotillaError[] = [];
  const common = { numGroups: 1, log: () => undefined, onFailed: (error: FlotillaError) => void failures.push(error) };
  const staying = stack.use(await serve({ ...common, folder: join(path, '1'), listen: first, tls: await issue() }));
  const { admin } = await staying.client();
  const tls = await issue();
  const where = { folder: join(path, '2'), listen: second, seeds: [first], existingCluster: true, tls };
  await stack.use(await serve({ ...common, ...where, ...ofSecond })).ready();
  return { admin, failures, connectAsSecond: async () => stack.use(await connect(first, { tls })) };
}

test('a removal revokes the key, ends its open connections, and is reported to the member', async () => {
  const { admin, failures, connectAsSecond } = await scene({});
  const open = await connectAsSecond();
  await open.get('a');
  await admin.members.remove(2);
  // The client would try the other member for as long as it may.
  await expect(open.get('a', { timeoutMs: 1_000 })).rejects.toThrow();
  await expect(connectAsSecond()).rejects.toMatchObject({ code: 'Unauthorized' });
  await until('the member has learned of its removal', () => failures.length > 0);
  expect(failures[0]).toMatchObject({ code: 'UnknownIncarnation', details: { state: 'decommissioned' } });
});

test('a member with rejoinAfterRemoval keeps its key', async () => {
  const { admin } = await scene({ rejoinAfterRemoval: true });
  await until('the member votes', async () => (await admin.members.list())[1]?.state === 'active');
  await admin.members.remove(2);
  expect(await admin.certificates.list()).toEqual({ revoked: [] });
});
