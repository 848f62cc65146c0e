// Runs copies of examples/own-parts in projects that have installed only the tarball of `flotilla`.
import { cpSync, mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@flotilla/fleet';
import { start, untilPrinted } from './processes.mjs';
import { environment } from './user-computer.mjs';
import { root } from './workspace.mjs';

/** One member of a cluster for each [project, command, ...arguments]: { start, add }. */
export async function ownPartsMembers(places) {
  const ports = await freePorts(2 * places.length);
  const seeds = ports.slice(places.length).map((port) => `tcp://127.0.0.1:${port}`);
  return places.map(([project, command, ...args], at) => {
    const cwd = mkdtempSync(join(project, 'example-'));
    cpSync(join(root, 'examples/own-parts'), cwd, { recursive: true, filter: (path) => !path.endsWith('/data') });
    if (command === process.execPath) writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }\n');
    const http = `http://127.0.0.1:${ports[at]}`;
    const flags = ['--listen', seeds[at], '--seeds', seeds.join(), '--http', http];
    return {
      async start() {
        const member = start(command, [...args, 'main.ts', ...flags], { cwd, env: environment() });
        await untilPrinted(member, /is ready/);
        return member;
      },
      async add() {
        const body = JSON.stringify({ machine: 'counter', key: 'visits', name: 'add' });
        const headers = { 'content-type': 'application/json' };
        return (await fetch(`${http}/v1/command`, { method: 'POST', headers, body })).json();
      },
    };
  });
}
