// The tools of the assistant, as the AI SDK defines them. Each call of `execute` is an effect of its own.
import { tool, type ToolSet } from 'ai';
import type { DatabaseEffectContext } from 'flotilla/sqlite';
import { z } from 'zod';
import type { commands, queries } from './chat.ts';

const YEAR_SECONDS = 366 * 86_400;

/** `chat` has the commands and queries of the user's database. */
export function toolsFor(chat: DatabaseEffectContext<typeof commands, typeof queries>['instance']): ToolSet {
  return {
    clock: tool({
      description: 'Tells the date and the time, in UTC.',
      inputSchema: z.object({}),
      execute: () => new Date().toISOString(),
    }),

    remind: tool({
      description: 'Shows the user a reminder after some seconds.',
      inputSchema: z.object({ seconds: z.number().int().min(0).max(YEAR_SECONDS), text: z.string().min(1).max(500) }),
      async execute({ seconds, text }, { toolCallId }) {
        await chat.setReminder(toolCallId, seconds * 1_000, text);
        return 'The reminder is set.';
      },
    }),
  };
}
