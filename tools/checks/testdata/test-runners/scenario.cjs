// What an application's tests do with Flotilla. Each runner passes its own functions, and the entries as it loads them.
module.exports = ({ test, expect, afterEach, timers }, { flotilla, client, testing, tokens }) => {
  const machine = flotilla.defineMachine({
    initial: () => ({ total: 0, notes: [] }),
    commands: {
      add: (state, amount) => (state.total += amount),
      note: (state, note) => (state.notes.push(note), note),
    },
  });
  const clusters = [];
  const start = async (options) => clusters[clusters.push(await testing.LocalCluster.start(options)) - 1];
  const check = (title, body) => test(title, body, 120_000);

  afterEach(async () => {
    for (const cluster of clusters.splice(0)) await cluster.stop();
    timers.useRealTimers();
  });

  check('commands give their own results, also after a crash', async () => {
    const cluster = await start({ machine });
    expect([await cluster.of().add(2), await cluster.of().add(40)]).toEqual([2, 42]);
    const note = { text: 'grüße '.repeat(500), bytes: Uint8Array.of(1, 2), at: new Date(7), tags: new Set(['new']) };
    expect(await cluster.of().note(note)).toEqual(note);
    await cluster.crash(await cluster.leader());
    expect(await cluster.of().add(1)).toBe(43);
  });

  check('a token is signed and accepted', async () => {
    const cluster = await start({ nodes: 1 });
    const { privateKey, publicKey } = await tokens.createTokenKey();
    await cluster.client.admin.tokens.addKey(publicKey);
    const grants = [{ keyspace: 0, prefix: '', allow: ['read'] }];
    const db = await cluster.connect({ token: await tokens.signToken(privateKey, { subject: 'ada', grants }) });
    await cluster.client.put('greeting', Buffer.from('hello'));
    const { value } = await db.get('greeting');
    await db.close();
    expect(value).toEqual(Uint8Array.from(Buffer.from('hello')));
  });

  check('a cluster serves under fake timers that never advance, and keys expire', async () => {
    timers.useFakeTimers();
    if ('Bun' in globalThis) return await expect(start({ machine })).rejects.toThrow('fake timers stop the clock');
    const cluster = await start({ machine });
    for (const at of [new Date(), new Date(7)]) expect(await cluster.of().note(at)).toEqual(at);
    expect(await cluster.of().add(2)).toBe(2);
    await cluster.client.lock('report', (lock) => cluster.client.put('visit', 'ada', { lock, ttlMs: 1_500 }));
    for await (const pairs of cluster.client.follow('visit')) if (pairs.size === 0) break;
    await cluster.crash(await cluster.leader());
    expect(await cluster.of().add(1)).toBe(3);
  });

  check('a client reaches a real server', async () => {
    for (const { connect } of [client, flotilla]) {
      const db = await connect(process.env.ADDRESS);
      await db.put('greeting', 'ä'.repeat(100_000));
      expect((await db.get('greeting')).text()).toHaveLength(100_000);
      await db.close();
    }
  });
};
