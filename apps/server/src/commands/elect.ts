import { isFlotillaError } from '@flotilla/errors';
import type { Command } from 'commander';
import { interruption, withKeyspace } from '../cli/connection.js';
import { hold } from '../held-command/hold.js';
import { holdCommand, type HoldOptions, usage } from '../held-command/hold-options.js';
import { printResult, stdoutDrained } from '../output/print.js';

interface ElectOptions extends HoldOptions {
  readonly value?: string;
  readonly observe?: boolean;
}

/** `flotilla elect NAME`: campaigns in an election, or shows its leader. */
export function electCommand(): Command {
  return holdCommand('elect', 'run a command while leading an election, or follow who leads')
    .option('--value <text>', 'what this candidate says of itself, such as its address')
    .option('--observe', 'show the leader, and each that follows, until interrupted')
    .addHelpText(
      'after',
      `
  flotilla elect scheduler --value 10.0.0.7:8080 ./scheduler
  flotilla elect scheduler --observe

The command runs as under flotilla lock, with the same exit codes.`,
    )
    .action(async (name: string, command: readonly string[], options: ElectOptions) => {
      if (options.observe === true) {
        if (command.length > 0 || options.command !== undefined) throw usage('--observe runs no command');
        return await observe(name, options);
      }
      await hold({ name, election: true, shared: false, value: options.value ?? '' }, command, options);
    });
}

async function observe(name: string, options: ElectOptions): Promise<void> {
  await withKeyspace(options, async (client) => {
    try {
      for await (const leader of client.observe(name, { signal: interruption() })) {
        printResult(options, { leader: leader ?? null }, [
          leader === undefined ? 'nobody leads' : `${leader.value} leads (token ${leader.token})`,
        ]);
        await stdoutDrained();
      }
    } catch (error) {
      if (!isFlotillaError(error, 'Aborted')) throw error;
    }
  });
}
