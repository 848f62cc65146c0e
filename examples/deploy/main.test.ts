import { answersOk, freePorts, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';

test('the program becomes ready, sells a seat, and ends cleanly at SIGTERM', async () => {
  await using folder = await temporaryFolder();
  const [port, memberPort] = await freePorts(2);
  const address = `ws://127.0.0.1:${memberPort}`;
  const env = { PORT: `${port}`, LISTEN: address, SEEDS: address, FOUNDERS: '1' };
  await using copy = new Subprocess(process.execPath, [`${import.meta.dirname}/main.ts`], { cwd: folder.path, env });
  await copy.until('it is ready', () => answersOk(`http://127.0.0.1:${port}/ready`));
  expect(await (await fetch(`http://127.0.0.1:${port}/book`, { method: 'POST' })).json()).toEqual({ seat: 1 });
  expect(await copy.end('SIGTERM')).toMatchObject({ code: 0, output: '' });
});
