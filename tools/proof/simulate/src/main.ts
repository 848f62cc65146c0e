import { isFlotillaError } from '@flotilla/errors';
import { Command, CommanderError } from 'commander';
import { simulateCommand } from './simulate-command.js';
import { tortureCommand } from './torture-command.js';
import { workerCommand } from './torture-worker.js';

const USAGE = 2;

process.exitCode = await main();

/** Runs the command and resolves with the exit code: 0 for success, 1 for a violation, 2 for invalid arguments. */
async function main(): Promise<number> {
  const program = new Command('simulate')
    .description('Deterministic simulation of whole Flotilla clusters')
    .addCommand(simulateCommand(), { isDefault: true })
    .addCommand(tortureCommand())
    .addCommand(workerCommand(), { hidden: true });
  strict(program);
  process.exitCode = 0;
  try {
    await program.parseAsync();
    return process.exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : USAGE;
    if (!isFlotillaError(error)) throw error;
    process.stderr.write(`error: ${error.message}\n`);
    return USAGE;
  }
}

/** Invalid arguments throw instead of ending the process, and the error refers to --help. */
function strict(command: Command): void {
  command.exitOverride().showSuggestionAfterError(true).showHelpAfterError('(see --help)').allowExcessArguments(false);
  for (const child of command.commands) strict(child);
}
