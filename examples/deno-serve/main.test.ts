import { commandLine, freePorts, getIfUp, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';

test('three members on Deno sell a seat once, report changes, and stop on a signal', async () => {
  await using folder = await temporaryFolder();
  await using running = new AsyncDisposableStack();
  const ports = await freePorts(6);
  const seeds = ports.slice(3).map((port) => `ws://127.0.0.1:${port}`);
  const reading = `--allow-read=.,${import.meta.dirname}`;
  const permissions = ['--allow-net=127.0.0.1', reading, '--allow-write=.', '--allow-sys=systemMemoryInfo'];
  const { command, args } = commandLine('deno', permissions, `${import.meta.dirname}/main.ts`);
  const members = seeds.map((listen, at) => {
    const flags = ['--port', `${ports[at]}`, '--folder', `${at}`, '--listen', listen, '--seeds', seeds.join()];
    return running.use(new Subprocess(command, [...args, ...flags], { cwd: folder.path }));
  });
  const url = (at: number, path = ''): string => `http://127.0.0.1:${ports[at]}/shows/${path}`;
  for (const [at, member] of members.entries()) await member.until('it listens', () => getIfUp(url(at)));

  const events = (await fetch(url(2, 'hamlet?follow'))).body!.pipeThrough(new TextDecoderStream()).getReader();
  expect((await events.read()).value).toBe('data: []\n\n');
  const book = async (at: number, path: string): Promise<number> =>
    (await fetch(url(at, path), { method: 'PUT', body: `guest ${at}` })).status;
  const statuses = await Promise.all([0, 1, 2].map((at) => book(at, 'hamlet/A1')));
  expect(statuses.toSorted()).toEqual([201, 409, 409]);
  expect((await events.read()).value).toBe('data: ["A1"]\n\n');
  expect(await (await fetch(url(1, 'hamlet'))).json()).toEqual({
    A1: { guest: `guest ${statuses.indexOf(201)}`, bookedAt: expect.stringMatching(/^\d{4}-/) },
  });

  expect(await book(0, 'faust/A1')).toBe(201);
  for (const path of ['faust/A1', 'faust']) expect((await fetch(url(1, path), { method: 'DELETE' })).status).toBe(204);
  expect(await (await fetch(url(0, 'faust'))).json()).toEqual({});

  for (const member of members.toReversed()) {
    const { code, output } = await member.end('SIGTERM');
    expect({ code, output }).toEqual({ code: 0, output: expect.stringMatching(/^Listening on \S+\n$/) });
  }
});
