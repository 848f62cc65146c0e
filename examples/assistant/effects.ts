// The chat's calls to the outside world. Each is stored before it starts, so another member repeats it after a crash.
import { APICallError, type ModelMessage, streamText, type ToolSet } from 'ai';
import type { DatabaseEffectContext } from 'flotilla/sqlite';
import type { commands, Effects, Message, queries, ToolCall } from './chat.ts';
import { model } from './model.ts';
import { toolsFor } from './tools.ts';

/** Each piece is a replicated write. So text is collected, and a short piece waits longer for more. */
const PIECE_EVERY_MS = 100;
const SHORT_PIECE_EVERY_MS = 1_000;
const SHORT_PIECE_LENGTH = 30;
const SILENCE_MS_MAX = 120_000;
const ANSWER_LENGTH_MAX = 100_000;
/** The arguments of an effect may have 128 KiB, and a character has up to three bytes. */
const INPUT_LENGTH_MAX = 30_000;
const TOOL_NAME_LENGTH_MAX = 64;
/** The result of an effect may have 1,020 KiB, together with its arguments. */
const RESULT_BYTES_MAX = 900_000;

type Context = DatabaseEffectContext<typeof commands, typeof queries>;

export const effects = {
  /** Streams one answer of the model into the chat, and returns the tools that the model wants to call. */
  async answer(this: Context, _step: string): Promise<ToolCall[]> {
    // A model cannot continue the answer of an earlier attempt.
    await this.instance.clearPieces();
    const { stream } = streamText({
      model,
      instructions: `You are a helpful assistant. Answer in plain text. Today is ${new Date().toDateString()}.`,
      messages: await modelMessagesOf(this),
      tools: withoutExecute(toolsFor(this.instance)),
      abortSignal: this.signal,
      timeout: { firstChunkMs: SILENCE_MS_MAX, chunkMs: SILENCE_MS_MAX },
      // Flotilla retries the effect, and reports its errors.
      maxRetries: 0,
      onError: () => undefined,
    });
    const calls: ToolCall[] = [];
    let [text, storedLength, storedAt] = ['', 0, 0];
    const storePiece = (): void => {
      const end = /[\uD800-\uDBFF]/.test(text.slice(-1)) ? text.length - 1 : text.length; // Keeps an emoji whole.
      if (end === storedLength) return;
      void this.instance.addPiece(text.slice(storedLength, end));
      [storedLength, storedAt] = [end, Date.now()];
    };
    const timer = setInterval(() => {
      if (text.length - storedLength > SHORT_PIECE_LENGTH || Date.now() - storedAt > SHORT_PIECE_EVERY_MS) storePiece();
    }, PIECE_EVERY_MS);
    try {
      for await (const part of stream) {
        if (part.type === 'error') throw errorOfModel(part.error);
        if (part.type === 'abort') throw new Error('It has stopped sending.');
        if (part.type === 'tool-call') calls.push(toolCallOf(part));
        if (part.type === 'text-delta') text += part.text.slice(0, ANSWER_LENGTH_MAX + 1 - text.length);
        if (text.length > ANSWER_LENGTH_MAX)
          throw Object.assign(new Error('Its answer is too long.'), { retry: false });
      }
    } finally {
      clearInterval(timer);
      storePiece();
    }
    return calls;
  },

  async runTool(this: Context, _step: string, _id: number, name: string, input: string): Promise<string> {
    const execute = toolsFor(this.instance)[name]?.execute;
    if (execute === undefined) throw new Error(`The tool ${name} has no function execute.`);
    const options = { toolCallId: this.id, abortSignal: this.signal, messages: [], context: undefined };
    const output: unknown = await execute(JSON.parse(input), options);
    const result = typeof output === 'string' ? output : JSON.stringify(output ?? null);
    const { read } = new TextEncoder().encodeInto(result, new Uint8Array(RESULT_BYTES_MAX));
    return read === result.length ? result : `${result.slice(0, read)}\n[The rest is cut off.]`;
  },
} satisfies Effects;

/** The AI SDK would otherwise run the tools itself, within the effect of the answer. */
function withoutExecute(tools: ToolSet): ToolSet {
  const entries = Object.entries(tools).map(([name, { execute: _execute, ...rest }]) => [name, rest]);
  return Object.fromEntries(entries) as ToolSet;
}

async function modelMessagesOf({ instance }: Context): Promise<ModelMessage[]> {
  const messages: ModelMessage[] = [];
  for (const message of await instance.history()) {
    const text = message.text ?? '';
    if (message.role !== 'tool') {
      messages.push({ role: message.role === 'user' ? 'user' : 'assistant', content: text });
      continue;
    }
    // What the model has said before a call belongs to the same message.
    const said = messages.at(-1)?.role === 'assistant' ? (messages.pop()?.content as string) : '';
    messages.push(...callAndResultOf(message, said, (await instance.result(message.id)) ?? text));
  }
  return messages;
}

function callAndResultOf({ id, tool, input }: Message, said: string, result: string): ModelMessage[] {
  const call = { toolCallId: String(id).padStart(9, '0'), toolName: tool ?? '' };
  return [
    {
      role: 'assistant',
      content: [
        { type: 'text', text: said },
        { type: 'tool-call', ...call, input: JSON.parse(input ?? '{}') },
      ],
    },
    { role: 'tool', content: [{ type: 'tool-result', ...call, output: { type: 'text', value: result } }] },
  ];
}

/** The AI SDK has checked the name and the input, and sets `error` if they are wrong. */
function toolCallOf({ toolName, input, error }: { toolName: string; input: unknown; error?: unknown }): ToolCall {
  const [tool, json] = [toolName.slice(0, TOOL_NAME_LENGTH_MAX), JSON.stringify(input ?? {})];
  if (json.length > INPUT_LENGTH_MAX) return { tool, input: '{}', error: 'The input is too long.' };
  return error === undefined ? { tool, input: json } : { tool, input: '{}', error: messageOf(error) };
}

/** A wrong key, or a question that is too long, would be refused again. */
function errorOfModel(error: unknown): Error {
  return Object.assign(new Error(messageOf(error)), { retry: !APICallError.isInstance(error) || error.isRetryable });
}

/** An error within a stream is a plain object. */
function messageOf(error: unknown): string {
  return (error as Partial<Error> | undefined)?.message ?? JSON.stringify(error);
}
