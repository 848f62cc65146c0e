// Runs the commands of a step, and leaves no process behind.
import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { root } from '../checks/src/workspace.mjs';

const running = new Set();

process.on('exit', () => running.forEach(endGroup));
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
  process.on(signal, () => process.exit(128 + constants.signals[signal]));

/** Runs `commands` in turn, also after a failure, and gives their output to `write`. Resolves to whether all passed. */
export async function runCommands(commands, write, env = {}) {
  let passed = true;
  for (const command of commands) if (!(await runCommand(command, write, env))) passed = false;
  return passed;
}

/**
 * Gives `command` the lowest priority. Each command has its own session, and Linux can divide the time among sessions
 * first: see the autogroup feature in sched(7).
 */
export function inBackground(command) {
  return ['sh', '-c', 'echo 19 2>/dev/null >/proc/self/autogroup; exec nice -n 19 "$@"', 'sh', ...command];
}

function runCommand([program, ...args], write, env) {
  // With a process group of its own, the servers that a test has started end with the command.
  const options = { cwd: root, env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'pipe'], detached: true };
  const child = spawn(program, args, options);
  running.add(child);
  for (const output of [child.stdout, child.stderr]) output.on('data', write);
  child.on('error', (error) => write(`${error.message}\n`));
  child.on('exit', (_code, signal) => {
    if (signal !== null) write(`${program} was ended by ${signal}\n`);
    endGroup(child);
  });
  return new Promise((resolve) => {
    child.on('close', (code) => {
      running.delete(child);
      resolve(code === 0);
    });
  });
}

function endGroup({ pid }) {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGTERM');
  } catch (error) {
    if (error.code !== 'ESRCH') throw error;
  }
}
