// Runs programs and shell commands for the checks.
import { spawn } from 'node:child_process';
import { onTestFinished } from 'vitest';

/**
 * Starts a program in its own process group, which is killed when the test ends. `ended` resolves to { code, stdout,
 * said }, where `said` has both outputs.
 */
export function start(command, args, options) {
  const child = spawn(command, args, { ...options, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  let [stdout, said] = ['', ''];
  child.stdout.setEncoding('utf8').on('data', (text) => (stdout += text));
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text) => (said += text));
  const ended = new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code, signal) => resolve({ code: code ?? signal, stdout, said }));
  });
  const signalGroup = (signal) => {
    try {
      process.kill(-Number(child.pid), signal);
    } catch (error) {
      if (error.code !== 'ESRCH') throw error;
    }
  };
  onTestFinished(({ task }) => {
    const isRunning = child.exitCode === null && child.signalCode === null;
    // After a timeout, nothing else shows where the program was stuck.
    if (isRunning && task.result?.state === 'fail') process.stderr.write(`${command} ${args.join(' ')}\n${said}\n`);
    if (child.pid !== undefined) signalGroup('SIGKILL');
  });
  return {
    ended,
    /** Resolves to all output so far, once it matches. Rejects if the program ends first. */
    says: (pattern) =>
      new Promise((resolve, reject) => {
        const look = () => pattern.test(said) && resolve(said);
        for (const stream of [child.stdout, child.stderr]) stream.on('data', look);
        look();
        ended.then(() => reject(new Error(`${command} ended before it printed ${pattern}:\n${said}`)), reject);
      }),
    /** Signals the whole group, as a terminal does, and waits for the end. */
    stop: (signal) => {
      signalGroup(signal);
      return ended;
    },
  };
}

/** Runs a program and resolves to its standard output. Rejects with all output if it fails. */
export async function run(command, args, options) {
  const { code, stdout, said } = await start(command, args, options).ended;
  if (code !== 0) throw new Error(`${command} ${args.join(' ')}\nexited with ${code}:\n${said}`);
  return stdout;
}

/** Runs shell commands up to the first one that fails. Their background jobs end with them. */
export function type(script, options) {
  const cleanUp = `trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT`;
  return run('bash', ['-O', 'expand_aliases', '-ec', `${cleanUp}\n${script}`], options);
}
