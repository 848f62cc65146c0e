// Runs programs and shell commands for the checks.
import { Subprocess } from '@flotilla/fleet';
import { onTestFinished } from 'vitest';

/** As long as the time limit of a check, since a program may install and build before it prints. */
const TIMEOUT_MS = 600_000;

/** Starts a program in its own process group, which is killed when the test ends. */
export function start(command, args, { cwd = process.cwd(), env = process.env } = {}) {
  const program = new Subprocess(command, args, { cwd, env, inheritEnv: false, group: true });
  onTestFinished(async ({ task }) => {
    // After a timeout, nothing else shows where the program was stuck.
    if (program.isRunning && task.result?.state === 'fail') {
      process.stderr.write(`${command} ${args.join(' ')}\n${program.output}\n`);
    }
    await program[Symbol.asyncDispose]();
  });
  return program;
}

/** Waits until the output of a program matches, and returns all of it. Rejects if the program exits first. */
export function untilPrinted(program, pattern) {
  return program.until(
    `the program prints ${pattern}`,
    () => pattern.test(program.output) && program.output,
    TIMEOUT_MS,
  );
}

/** Runs a program and resolves to its standard output. Rejects with all output if it fails. */
export async function run(command, args, options) {
  const { code, signal, stdout, output } = await start(command, args, options).ended;
  if (code !== 0) throw new Error(`${command} ${args.join(' ')}\nexited with ${code ?? signal}:\n${output}`);
  return stdout;
}

/** Runs shell commands up to the first one that fails. Their background jobs end with them. */
export function type(script, options) {
  const cleanUp = `trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT`;
  return run('bash', ['-O', 'expand_aliases', '-ec', `${cleanUp}\n${script}`], options);
}
