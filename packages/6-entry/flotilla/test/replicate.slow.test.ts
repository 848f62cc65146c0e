import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '@flotilla/fleet';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type Command, connect, type PinnedSnapshot, replicate, serve, type StateMachine } from '../src/index.js';

const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Adds up the first bytes of its commands. */
class Counter implements StateMachine {
  #count = 0;

  apply(commands: readonly Command[]): readonly Uint8Array[] {
    return commands.map(({ data }) => encode(`${(this.#count += data[0] ?? 0)}`));
  }

  snapshot(): PinnedSnapshot {
    const pinned = encode(`${this.#count}`);
    return {
      async *read() {
        yield pinned;
      },
      release: () => undefined,
    };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = '';
    for await (const chunk of chunks) text += decode(chunk);
    this.#count = Number(text);
  }
}

describe('replicate', () => {
  let folder: string;
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'flotilla-replicate-'));
  });
  afterEach(() => rm(folder, { recursive: true, force: true }));

  test('three members on disks and sockets: any of them proposes, and a restart keeps the state', async () => {
    const ports = [await freePort(), await freePort(), await freePort()];
    const members = Object.fromEntries(ports.map((port, at) => [at + 1, `ws://127.0.0.1:${port}`]));
    const start = (id: number) => replicate({ id, members, folder: join(folder, `${id}`), machine: new Counter() });
    const first = await Promise.all([1, 2, 3].map(start));
    const results = [];
    for (const node of first) results.push(decode((await node.propose(Uint8Array.of(14))).result));
    expect(results).toEqual(['14', '28', '42']);
    await Promise.all(first.map((node) => node.stop()));
    const second = await Promise.all([3, 1].map(start));
    expect(decode((await second[0]!.propose(Uint8Array.of(0))).result)).toBe('42');
    await Promise.all(second.map((node) => node.stop()));
  });

  test('a function that makes machines gives a cluster with calls by key, admin operations, and no keys', async () => {
    const listen = `ws://127.0.0.1:${await freePort()}`;
    const options = { machine: () => new Counter(), folder, listen, numGroups: 1 };
    {
      await using member = await replicate(options);
      expect(decode(await member.call('a', Uint8Array.of(42)))).toBe('42');
      await expect(member.query('a', Uint8Array.of())).rejects.toThrow('it has no method query');
      await using client = await connect(listen);
      expect(await client.admin.members.list()).toHaveLength(1);
      await expect(client.put('a', 'b')).rejects.toThrow('has no keys');
      await expect(client.get('a')).rejects.toThrow('has no keys');
    }
    await expect(serve({ folder, listen })).rejects.toThrow('belongs to a state machine over bytes');
    await using again = await replicate(options);
    expect(decode(await again.call('a', Uint8Array.of(0)))).toBe('42');
  });

  test('a function must make a new machine each time, and its folder must not be that of a server', async () => {
    const options = { folder, listen: `ws://127.0.0.1:${await freePort()}` };
    const shared = new Counter();
    await expect(replicate({ ...options, machine: () => shared })).rejects.toThrow('a new state machine');
    await expect(replicate({ ...options, machine: Counter as never })).rejects.toThrow('got a class');
    await expect(replicate({ ...options, machine: shared as never })).rejects.toThrow('a function that makes');
    await (await serve(options)).stop();
    await expect(replicate({ ...options, machine: () => new Counter() })).rejects.toThrow('belongs to a server');
  });

  test('bad members are refused, and the folder is free again', async () => {
    const options = { members: { 1: 'ws://127.0.0.1:1' }, folder, machine: new Counter() };
    await expect(replicate({ ...options, id: 2 })).rejects.toMatchObject({ code: 'InvalidArgument' });
    await expect(replicate({ ...options, id: 2 })).rejects.toMatchObject({ code: 'InvalidArgument' });
  });

  test('a missing folder of credentials names the file', async () => {
    const options = { id: 1, members: { 1: 'wss://127.0.0.1:1' }, folder, machine: new Counter() };
    await expect(replicate({ ...options, tls: join(folder, 'tls') })).rejects.toThrow(/tls: cannot read .*ca\.pem/);
  });
});
