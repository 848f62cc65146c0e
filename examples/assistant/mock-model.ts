// A stand-in for a model. It answers a request to OpenAI's API by a few fixed rules, without any network.
import { setTimeout as sleep } from 'node:timers/promises';

const WORD_EVERY_MS = 5;
const STORY_WORDS = 2_000;
const UNIT_SECONDS: Record<string, number> = { second: 1, minute: 60, hour: 3_600, day: 86_400 };
const HELP = `I am a mock model, and understand only these messages:

• Tell a story
• What time is it?
• Remind me in 10 seconds to drink water
• The name of a tool with its input, such as: remind {"seconds": 5, "text": "Stretch"}

To talk to a real model, set MODEL_URL and MODEL_NAME.`;

type Chat = { messages: { role: string; content: string }[]; tools?: { function: { name: string } }[] };
type Call = { name: string; arguments: string };

export async function mockFetch(_url: unknown, request?: RequestInit): Promise<Response> {
  const chunks = chunksOf(replyTo(JSON.parse(request?.body as string) as Chat));
  const body = new ReadableStream<string>({
    async pull(controller) {
      await sleep(WORD_EVERY_MS);
      request?.signal?.throwIfAborted();
      const choice = chunks.shift();
      if (choice === undefined) controller.close();
      else controller.enqueue(`data: ${JSON.stringify({ choices: [choice] })}\n\n`);
    },
  });
  return new Response(body.pipeThrough(new TextEncoderStream()), { headers: { 'content-type': 'text/event-stream' } });
}

function replyTo({ messages, tools = [] }: Chat): string | Call {
  const { role, content = '' } = messages.at(-1) ?? {};
  if (role === 'tool') return `The mock model got ${content.length} characters from the tool: ${content.slice(0, 200)}`;

  const [, name = '', input] = /^\s*(\S+)(.*)$/s.exec(content) ?? [];
  const [, count, unit = '', text] =
    /^remind me in (\d+) (second|minute|hour|day)s? (?:to )?(.+)/is.exec(content) ?? [];
  const seconds = Number(count) * (UNIT_SECONDS[unit.toLowerCase()] ?? 1);
  if (text !== undefined) return { name: 'remind', arguments: JSON.stringify({ seconds, text }) };
  if (tools.some((tool) => tool.function.name === name)) return { name, arguments: input?.trim() || '{}' };
  if (/\btime\b/i.test(content)) return { name: 'clock', arguments: '{}' };
  if (!/\bstory\b/i.test(content)) return HELP;
  const numbers = Array.from({ length: STORY_WORDS }, (_, index) => 1_001 + index);
  return `The mock model knows no story, so it counts sheep: ${numbers.join(' ')}. The end.`;
}

function chunksOf(reply: string | Call): object[] {
  if (typeof reply !== 'string') {
    const call = { index: 0, id: 'call', type: 'function', function: reply };
    return [{ delta: { tool_calls: [call] }, finish_reason: 'tool_calls' }];
  }
  return [...reply.split(/(?<= )/).map((content) => ({ delta: { content } })), { delta: {}, finish_reason: 'stop' }];
}
