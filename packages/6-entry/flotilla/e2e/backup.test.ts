import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freePorts, Subprocess, temporaryFolder, until } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { backup, defineMachine, replicate } from '../src/index.js';
import { COMMAND } from './built-package.js';

function orderThatCharges(charge: () => Promise<void>) {
  return defineMachine({
    initial: () => ({ status: 'open' }),
    commands: {
      pay(state) {
        state.status = 'paying';
        this.effect('charge', [], { done: 'paid', attempts: 100 });
      },
      paid: (state) => void (state.status = 'paid'),
    },
    effects: { charge },
  });
}

test('a member takes a backup over TLS, and a restore runs or drops the effects that wait in it', async () => {
  await using folder = await temporaryFolder();
  const at = (name: string): string => join(folder.path, name);
  const flotilla = async (words: string): Promise<string> => {
    const command = new Subprocess(process.execPath, [COMMAND, ...words.split(' ')], { cwd: folder.path });
    const { code, output } = await command.ended;
    expect(code, output).toBe(0);
    return output;
  };
  await flotilla('cert ca --out ca');
  await flotilla('cert node --ca ca --out tls --host 127.0.0.1');
  const [port, ...ports] = await freePorts(4);
  {
    const machines = { order: orderThatCharges(() => Promise.reject(new Error('the bank is closed'))) };
    const seeds = ports.map((each) => `wss://127.0.0.1:${each}`);
    await using running = new AsyncDisposableStack();
    const options = { machines, seeds, tls: at('tls'), numGroups: 3 };
    const [, member] = await Promise.all(
      seeds.map(async (listen, place) => running.use(await replicate({ ...options, listen, folder: at(`${place}`) }))),
    );
    await member!.machine('order').of('{4711}', { timeoutMs: 60_000 }).pay();
    await writeFile(at('saved'), backup(member!));
  }
  expect(await flotilla('backup inspect saved')).toMatch(/is exact.*waiting effects: 1, waiting messages: 0/s);
  const whole = await flotilla('restore saved --data-folder whole');
  expect(whole).toContain('Waiting effects: 1. No effect starts');
  expect(JSON.parse(await flotilla('restore saved --data-folder staging --drop-effects --json'))).toMatchObject({
    exactness: 'exact',
    waitingEffects: 1,
    droppedEffects: 1,
    // The effect, and the key with which the order awaits it.
    keys: Number(/(\d+) keys/.exec(whole)?.[1]) - 2,
  });

  for (const [name, charges, status] of [['whole', 1, 'paid'] as const, ['staging', 0, 'paying'] as const]) {
    let charged = 0;
    const machines = {
      order: orderThatCharges(async () => {
        charged++;
      }),
    };
    await using copy = await replicate({ machines, listen: `ws://127.0.0.1:${port}`, folder: at(name) });
    expect(await (await copy.client()).resumeEffects()).toBe(true);
    await until(`the order is ${status}, and nothing waits`, async () => {
      const order = await copy.machine('order').show('{4711}');
      return order?.outbox.length === 0 && order.state.status === status;
    });
    expect(charged).toBe(charges);
  }
});
