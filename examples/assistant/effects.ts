// The chat's calls to the outside world. Each is stored before it starts, so another member repeats it after a crash.
import { APICallError, streamText } from 'ai';
import type { AssistantContent, ContentPart, ModelMessage, ProviderMetadata, ToolSet } from 'ai';
import type { DatabaseEffectContext } from 'flotilla/sqlite';
import type { commands, Effects, queries, ToolCall } from './chat.ts';
import { callTool, checkTools, declarationsOf } from './call-tool.ts';
import { Draft } from './draft.ts';
import { model } from './model.ts';
import { storable } from './storable.ts';
import { toolsFor } from './tools.ts';

const SILENCE_MS_MAX = 120_000;
/** With these, a service refuses the content of a request. Some services also use 400 for a key or for credit. */
const REFUSING_STATUSES = [400, 413, 422];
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
    for (let messages = await modelMessagesOf(this); ;) {
      try {
        return await streamAnswer(this, messages);
      } catch (error) {
        const { name, message, retry } = error as Error & { retry?: boolean };
        if (retry !== false)
          await this.instance.setActivity(`Attempt ${this.attempt} has failed: ${message} Trying again…`);
        // The chat may have outgrown the model's context, so the older half of its turns is left out.
        const questions = messages.flatMap(({ role }, index) => (role === 'user' ? [index] : []));
        if (name !== 'Refusal' || questions.length < 2) throw error;
        messages = messages.slice(questions[Math.floor(questions.length / 2)]);
      }
    }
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

async function streamAnswer({ instance, signal, attempt }: Context, messages: ModelMessage[]): Promise<ToolCall[]> {
  // The time limits of the AI SDK begin only with the headers of the response, which may never come.
  const silence = new AbortController();
  const watchSilence = (): ReturnType<typeof setTimeout> => setTimeout(() => silence.abort(), SILENCE_MS_MAX);
  const result = streamText({
    model,
    instructions: `You are a helpful assistant. Answer in plain text. Today is ${new Date().toDateString()}.`,
    messages,
    tools: declarationsOf(toolsFor(instance)),
    abortSignal: AbortSignal.any([signal, silence.signal]),
    // Flotilla retries the effect, and reports its errors.
    maxRetries: 0,
    onError: () => undefined,
  });
  const draft = new Draft(instance, attempt === 1);
  let timer = watchSilence();
  try {
    for await (const part of result.stream) {
      clearTimeout(timer);
      timer = watchSilence();
      if (part.type === 'error') throw errorOfModel(part.error);
      if (part.type === 'abort') throw new Error(`It has sent nothing for ${SILENCE_MS_MAX / 60_000} minutes.`);
      if (part.type === 'finish' && ['length', 'content-filter', 'error'].includes(part.finishReason))
        throw finalError(`Its answer was cut off (${part.finishReason}).`);
      if (part.type === 'reasoning-delta') draft.setActivity('Thinking…');
      if (part.type === 'tool-input-start') draft.setActivity('Preparing to call a tool…');
      if (part.type !== 'text-delta') continue;
      draft.setActivity('');
      draft.text += part.text.slice(0, ANSWER_LENGTH_MAX + 1 - draft.text.length);
      if (draft.text.length > ANSWER_LENGTH_MAX) throw finalError('Its answer is too long.');
    }
  } finally {
    clearTimeout(timer);
    draft.end();
  }
  if (draft.text === '') await instance.clearPieces();
  return toolCallsOf(await result.content);
}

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

function finalError(message: string, name = 'Error'): Error {
  return Object.assign(new Error(message), { name, retry: false });
}

/** A wrong key, or a question that is too long, would be refused again. */
function errorOfModel(error: unknown): Error {
  const message = messageOf(error);
  // Some services report a full context within the stream.
  if (!APICallError.isInstance(error))
    return /context.(length|size|window)/i.test(message) ? finalError(message, 'Refusal') : new Error(message);
  if (REFUSING_STATUSES.includes(error.statusCode ?? 0) && !/api.?key|credit/i.test(message))
    return finalError(message, 'Refusal');
  // The header has a number of seconds, or a date.
  const after = error.responseHeaders?.['retry-after'] ?? '0';
  const retryAfterMs = Number.isNaN(Number(after)) ? Date.parse(after) - Date.now() : 1_000 * Number(after);
  if (!error.isRetryable || retryAfterMs > RETRY_AFTER_MS_MAX) return finalError(message);
  return Object.assign(new Error(message), { retryAfterMs });
}

/** An error within a stream is a plain object. */
function messageOf(error: unknown): string {
  return (error as Partial<Error> | undefined)?.message ?? JSON.stringify(error);
}
