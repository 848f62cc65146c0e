// Replacements for the system commands in docs/reference/deno-servers.md. Instead of a computer they change its folder,
// which is in COMPUTER.
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Writes the commands to a folder, which must come first in PATH. `deno` is the program that Deno's installer installs.
 */
export function makeStandIns(folder, { deno }) {
  mkdirSync(folder, { recursive: true });
  const node = (body) => `#!${process.execPath}\n${body}`;
  const commands = {
    'apt-get': '#!/bin/sh\n',
    useradd: '#!/bin/sh\n',
    chown: '#!/bin/sh\n',
    scp: `#!/bin/sh
# scp [-r] SOURCE root@HOST:PATH
[ "$1" != -r ] || shift
host=\${2#*@}; path=\${host#*:}; host=\${host%%:*}
to=$(${process.execPath} -p 'JSON.parse(process.env.COMPUTERS)[process.argv[1]]' "$host")$path
cp -r "$1" "$to"
`,
    curl: node(`const { setTimeout: pause } = require('node:timers/promises');
const url = process.argv.at(-1);
if (url === 'https://deno.land/install.sh') {
  process.stdout.write('mkdir -p "$DENO_INSTALL/bin" && ln -sf ${deno} "$DENO_INSTALL/bin/deno"\\n');
} else {
  (async () => {
    const retries = Number(process.argv[process.argv.indexOf('--retry') + 1]) || 0;
    for (let retry = 0; ; retry++) {
      const response = await fetch(url).catch(() => undefined);
      if (response?.ok) return process.stdout.write(await response.text());
      if (retry >= retries) process.exit(22);
      await pause(1000);
    }
  })();
}
`),
    systemctl: node(`const { execFileSync, spawn } = require('node:child_process');
const { mkdirSync, openSync, readFileSync, rmSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const computer = process.env.COMPUTER;
const [verb] = process.argv.slice(2);
const pidFile = join(computer, 'flotilla.pid');
if (verb === 'enable') {
  const unit = readFileSync(join(computer, 'etc/systemd/system/flotilla.service'), 'utf8').replaceAll(/\\\\\\n/g, ' ');
  const value = (key) => [...unit.matchAll(new RegExp('^' + key + '=(.*)$', 'gm'))].at(-1)?.[1];
  mkdirSync(join(computer, 'var/lib', value('StateDirectory')), { recursive: true, mode: 0o700 });
  mkdirSync(join(computer, 'var/cache', value('CacheDirectory')), { recursive: true });
  const environment = Object.fromEntries(value('Environment').split(' ').map((pair) => pair.split('=')));
  const [command, ...args] = value('ExecStart').split(/\\s+/);
  const log = openSync(join(computer, 'flotilla.log'), 'a');
  // A service gets its environment from its unit, not from the shell that started it.
  const child = spawn(command, args, { stdio: ['ignore', log, log], detached: true, env: { PATH: process.env.PATH, ...environment } });
  writeFileSync(pidFile, String(child.pid));
  child.unref();
} else if (verb === 'stop') {
  const pid = Number(readFileSync(pidFile, 'utf8'));
  process.kill(pid, 'SIGTERM');
  const isThere = () => { try { return !/^State:\\s+Z/m.test(readFileSync('/proc/' + pid + '/status', 'utf8')); } catch { return false; } };
  const end = Date.now() + 60_000;
  while (isThere() && Date.now() < end) execFileSync('sleep', ['0.1']);
  if (!isThere()) rmSync(pidFile);
  const stopped = readFileSync(join(computer, 'flotilla.log'), 'utf8').includes('server.stopped');
  process.exit(isThere() || !stopped ? 1 : 0);
}
`),
  };
  for (const [name, text] of Object.entries(commands)) {
    const path = join(folder, name);
    writeFileSync(path, text);
    chmodSync(path, 0o755);
  }
}
