import { ExitCode } from '../errors/exit-code.js';

/** These commands serve clients, so they keep running when their output is closed. */
const OUTLIVES_ITS_READER: ReadonlySet<string> = new Set(['dev', 'serve']);

/**
 * Ends a command without a word when the reader of its output has gone, as in `flotilla kv scan | head`. Any other
 * failure, such as a full disk, is an error.
 *
 * @param command name of the command that runs
 */
export function endWithTheReader(command: string | undefined): void {
  const goesOn = command !== undefined && OUTLIVES_ITS_READER.has(command);
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (goesOn) return;
    // The exit code is that of what was done so far.
    if (error.code === 'EPIPE') process.exit();
    process.stderr.write(`flotilla: standard output: ${error.message}\n`);
    process.exit(ExitCode.failure);
  });
  // Remarks and errors that nobody reads change nothing.
  process.stderr.on('error', () => undefined);
}
