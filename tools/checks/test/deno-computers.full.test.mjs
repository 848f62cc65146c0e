// Types the commands of docs/reference/deno-servers.md on three empty computers. A computer is a folder and a loopback
// address. Its system commands are stand-ins; Deno and the package are real.
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, inject, onTestFinished, test } from 'vitest';
import { commands } from '../src/examples.mjs';
import { makeStandIns } from '../src/computer-stand-ins.mjs';
import { run } from '../src/processes.mjs';
import { placed } from '../src/replay-deployment.mjs';
import { deno, emptyFolder, projectWith } from '../src/user-computer.mjs';
import { exists, read } from '../src/workspace.mjs';

// On Linux, all of 127.0.0.0/8 belongs to this computer. A random part of it keeps parallel runs apart.
const network = `127.${randomInt(16, 250)}.${randomInt(1, 250)}`;
const computers = [1, 2, 3].map((number) => ({ own: `${network}.${number}`, root: emptyFolder() }));
const UNIT = 'deploy/deno/flotilla.service';
const standIns = emptyFolder();

test.skipIf(process.platform !== 'linux' || !exists(deno))('three empty computers become a cluster', async () => {
  onTestFinished(({ task }) => {
    for (const computer of computers) {
      const pidFile = join(computer.root, 'flotilla.pid');
      if (exists(pidFile)) spawnSync('kill', ['-9', readFileSync(pidFile, 'utf8')]);
      if (task.result?.state === 'fail') process.stderr.write(logOf(computer).slice(-3_000));
    }
  });
  for (const { root } of computers) {
    for (const folder of ['etc/systemd/system', 'usr/local', 'opt', 'var'])
      mkdirSync(join(root, folder), { recursive: true });
  }
  makeStandIns(standIns, { deno });
  const project = { own: `${network}.9`, root: projectWith(inject('flotilla').tarball) };
  const places = { project: [project], each: computers, first: computers.slice(0, 1) };

  let said = '';
  for (const { attributes, code } of commands(
    read('docs/reference/deno-servers.md'),
    'From an empty computer to a cluster of three',
  )) {
    expect(Object.keys(places), 'a block must say where it runs').toContain(attributes);
    for (const computer of places[attributes]) said += await typeOn(computer, code);
  }
  expect(said).toMatch(/3 of 3 nodes reachable; all \d+ groups have a leader/);
  expect(said).toMatch(/^OK \(revision \d+ of group \d+\)\nhello$/m);

  for (const computer of computers) {
    await typeOn(computer, 'systemctl stop flotilla');
    expect(logOf(computer)).not.toMatch(/NotCapable|Requires \w+ access/);
  }
});

function typeOn(computer, code) {
  const installedUnit = join(computer.root, 'opt/flotilla/node_modules/flotilla', UNIT);
  if (exists(installedUnit)) writeFileSync(installedUnit, onComputer(read(UNIT), computer));
  const env = {
    HOME: computer.root,
    PATH: [standIns, join(computer.root, 'usr/local/bin'), '/usr/bin:/bin'].join(':'),
    DENO_NO_UPDATE_CHECK: '1',
    NO_COLOR: '1',
    COMPUTER: computer.root,
    COMPUTERS: JSON.stringify(Object.fromEntries(computers.map(({ own, root }) => [own, root]))),
  };
  return run('/bin/sh', ['-eu', '-c', onComputer(code, computer)], { cwd: computer.root, env });
}

/** The commands with the paths and addresses of this computer. A path after a colon is on another computer. */
function onComputer(code, { own, root }) {
  return placed(code, root)
    .replaceAll('127.0.0.1', own)
    .replaceAll('HERE=10.0.0.1 ', `HERE=${own} `)
    .replaceAll('10.0.0.', `${network}.`);
}

function logOf({ root }) {
  const path = join(root, 'flotilla.log');
  return exists(path) ? readFileSync(path, 'utf8') : '';
}
