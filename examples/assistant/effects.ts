// The chat's calls to the outside world. Each is stored before it starts, so another member repeats it after a crash.
import { APICallError, streamText } from 'ai';
import type { AssistantContent, ContentPart, ModelMessage, ProviderMetadata, ToolSet } from 'ai';
import type { DatabaseEffectContext } from 'flotilla/sqlite';
import type { commands, Effects, queries, ToolCall } from './chat.ts';
import { callTool, checkTools, declarationsOf } from './call-tool.ts';
import { model } from './model.ts';
import { storable } from './storable.ts';
import { toolsFor } from './tools.ts';

/** Each piece is a replicated write. So text is collected, and a short piece waits longer for more. */
const PIECE_EVERY_MS = 100;
const SHORT_PIECE_EVERY_MS = 1_000;
const SHORT_PIECE_LENGTH = 30;
const SILENCE_MS_MAX = 120_000;
const RETRY_AFTER_MS_MAX = 120_000;
const ANSWER_LENGTH_MAX = 100_000;
/** After its turn, the model gets only this many characters of its reasoning. */
const OLD_REASONING_LENGTH = 2_000;
/** The arguments of an effect may have 128 KiB, and a character has up to three bytes. */
const INPUT_LENGTH_MAX = 30_000;
const TOOL_NAME_LENGTH_MAX = 64;
/** The result of an effect may have 1,020 KiB, together with its arguments. */
const RESULT_BYTES_MAX = 900_000;

type Context = DatabaseEffectContext<typeof commands, typeof queries>;

// A tool that cannot work stops the member at its start. No tool runs here, so none needs a chat.
checkTools(toolsFor({} as Context['instance']));

export const effects = {
  /** Streams one answer of the model into the chat, and returns the tools that the model wants to call. */
  async answer(this: Context, _step: string): Promise<ToolCall[]> {
    const result = streamText({
      model,
      instructions: `You are a helpful assistant. Answer in plain text. Today is ${new Date().toDateString()}.`,
      messages: await modelMessagesOf(this),
      tools: declarationsOf(toolsFor(this.instance)),
      abortSignal: this.signal,
      timeout: { firstChunkMs: SILENCE_MS_MAX, chunkMs: SILENCE_MS_MAX },
      // Flotilla retries the effect, and reports its errors.
      maxRetries: 0,
      onError: () => undefined,
    });
    let [text, storedLength, storedAt] = ['', 0, 0];
    const storePiece = (): void => {
      const end = /[\uD800-\uDBFF]/.test(text.slice(-1)) ? text.length - 1 : text.length; // Keeps an emoji whole.
      if (end === storedLength) return;
      // A model cannot continue the text of an earlier attempt, so the first piece replaces it.
      void this.instance.addPiece(text.slice(storedLength, end), storedLength === 0);
      [storedLength, storedAt] = [end, Date.now()];
    };
    const timer = setInterval(() => {
      if (text.length - storedLength > SHORT_PIECE_LENGTH || Date.now() - storedAt > SHORT_PIECE_EVERY_MS) storePiece();
    }, PIECE_EVERY_MS);
    try {
      for await (const part of result.stream) {
        if (part.type === 'error') throw errorOfModel(part.error);
        if (part.type === 'abort') throw new Error('It has stopped sending.');
        if (part.type === 'finish' && ['length', 'content-filter', 'error'].includes(part.finishReason))
          throw finalError(`Its answer was cut off (${part.finishReason}).`);
        if (part.type === 'text-delta') text += part.text.slice(0, ANSWER_LENGTH_MAX + 1 - text.length);
        if (text.length > ANSWER_LENGTH_MAX) throw finalError('Its answer is too long.');
      }
    } finally {
      clearInterval(timer);
      storePiece();
    }
    if (storedLength === 0) await this.instance.clearPieces();
    return toolCallsOf(await result.content);
  },

  async runTool(this: Context, _step: string, id: number, name: string, input: string): Promise<string> {
    const messages = await modelMessagesOf(this, id);
    const options = { toolCallId: this.id, abortSignal: this.signal, messages, context: undefined };
    // The replacement for NUL has three bytes, so the text is cut afterwards.
    const result = storable(await callTool(toolsFor(this.instance), name, JSON.parse(input), options));
    const { read } = new TextEncoder().encodeInto(result, new Uint8Array(RESULT_BYTES_MAX));
    return read === result.length ? result : `${result.slice(0, read)}\n[The rest is cut off.]`;
  },
} satisfies Effects;

/** Only the first call of an answer has `reasoning`. Some services refuse a call that comes back without these. */
type Metadata = { reasoning?: Reasoning[]; isParallel?: boolean; providerOptions?: ProviderMetadata };
type Reasoning = { type: 'reasoning'; text: string; providerOptions?: ProviderMetadata };

/** @param endId The first message that is left out */
async function modelMessagesOf({ instance }: Context, endId = Infinity): Promise<ModelMessage[]> {
  const history = (await instance.history()).filter(({ id }) => id < endId);
  const question = history.findLast(({ role }) => role === 'user')?.id ?? 0;
  const messages: ModelMessage[] = [];
  let answer: Exclude<AssistantContent, string> = [];
  for (const { id, role, text, tool, input } of history) {
    // After a stop or a failure, a turn has no answer. Some services refuse a chat whose roles do not alternate.
    if (role === 'user' && (messages.at(-1)?.role ?? 'assistant') !== 'assistant')
      messages.push({ role: 'assistant', content: '(No answer.)' });
    if (role === 'user') messages.push({ role, content: text ?? '' });
    if (role === 'assistant') messages.push({ role, content: (answer = [{ type: 'text', text: text ?? '' }]) });
    if (role !== 'tool') continue;
    const { reasoning = [], isParallel, providerOptions } = JSON.parse(await instance.metadata(id)) as Metadata;
    // The text and all calls of one answer belong to the same message.
    if (!isParallel && messages.at(-1)?.role !== 'assistant')
      messages.push({ role: 'assistant', content: (answer = []) });
    const call = { toolCallId: String(id).padStart(9, '0'), toolName: tool ?? '' };
    answer.unshift(...(id < question ? reasoning.map(shortened) : reasoning));
    answer.push({ type: 'tool-call', ...call, input: JSON.parse(input ?? '{}'), providerOptions });
    const value = (await instance.result(id)) ?? text ?? '';
    messages.push({ role: 'tool', content: [{ type: 'tool-result', ...call, output: { type: 'text', value } }] });
  }
  return messages;
}

/** Reasoning with metadata may be signed, and stays whole. */
function shortened(part: Reasoning): Reasoning {
  return part.providerOptions ? part : { ...part, text: part.text.slice(0, OLD_REASONING_LENGTH).toWellFormed() };
}

function toolCallsOf(content: ContentPart<ToolSet>[]): ToolCall[] {
  const reasoning = content
    .filter((part) => part.type === 'reasoning')
    .map(({ type, text, providerMetadata }) => ({ type, text, providerOptions: providerMetadata }));
  const calls = content.filter((part) => part.type === 'tool-call');
  return calls.map(({ toolName, input, error, providerMetadata: providerOptions }, index) => {
    const metadata: Metadata = index === 0 ? { reasoning, providerOptions } : { isParallel: true, providerOptions };
    const call = { tool: toolName.slice(0, TOOL_NAME_LENGTH_MAX), input: '{}', metadata: JSON.stringify(metadata) };
    const json = JSON.stringify(input ?? {});
    if (json.length > INPUT_LENGTH_MAX) return { ...call, error: 'The input is too long.' };
    // The AI SDK sets `error` for an unknown name, and for an input that is not JSON.
    return error === undefined ? { ...call, input: json } : { ...call, error: messageOf(error) };
  });
}

function finalError(message: string): Error {
  return Object.assign(new Error(message), { retry: false });
}

/** A wrong key, or a question that is too long, would be refused again. */
function errorOfModel(error: unknown): Error {
  if (!APICallError.isInstance(error)) return new Error(messageOf(error));
  // The header has a number of seconds, or a date.
  const after = error.responseHeaders?.['retry-after'] ?? '0';
  const retryAfterMs = Number.isNaN(Number(after)) ? Date.parse(after) - Date.now() : 1_000 * Number(after);
  if (!error.isRetryable || retryAfterMs > RETRY_AFTER_MS_MAX) return finalError(error.message);
  return Object.assign(new Error(error.message), { retryAfterMs });
}

/** An error within a stream is a plain object. */
function messageOf(error: unknown): string {
  return (error as Partial<Error> | undefined)?.message ?? JSON.stringify(error);
}
