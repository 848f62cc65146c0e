// Calls a tool of the AI SDK. The SDK would do so within the effect of the answer, but each call needs its own.
import { asSchema, jsonSchema, type ToolExecutionOptions, type ToolSet } from 'ai';

/** These work only if the AI SDK runs the tool. */
const UNSUPPORTED = ['needsApproval', 'contextSchema', 'deferLoading', 'onInputAvailable'] as const;

export function checkTools(tools: ToolSet): void {
  for (const [name, tool] of Object.entries(tools)) {
    const option = UNSUPPORTED.find((each) => tool[each]);
    if (option !== undefined) throw new TypeError(`The tool ${name} has ${option}, which the assistant lacks.`);
    if (tool.execute === undefined) throw new TypeError(`The tool ${name} needs a function execute.`);
  }
}

/** With these, the AI SDK neither runs a tool nor transforms its input, which must be stored as JSON first. */
export function declarationsOf(tools: ToolSet): ToolSet {
  const entries = Object.entries(tools).map(([name, { execute: _execute, inputSchema, ...rest }]) => [
    name,
    { ...rest, inputSchema: jsonSchema(() => asSchema(inputSchema).jsonSchema) },
  ]);
  return Object.fromEntries(entries) as ToolSet;
}

/** Returns the text for the model. */
export async function callTool(
  tools: ToolSet,
  name: string,
  json: unknown,
  options: ToolExecutionOptions<undefined>,
): Promise<string> {
  const tool = tools[name];
  if (tool?.execute === undefined) throw new Error(`The tool ${name} no longer exists.`);
  const parsed = (await asSchema(tool.inputSchema).validate?.(json)) ?? { success: true, value: json };
  if (!parsed.success) throw new Error(`The input is wrong: ${parsed.error.message}`);
  const input: unknown = parsed.value;
  const output = await lastValueOf(tool.execute(input, options));
  if (tool.toModelOutput === undefined) return textOf(output);
  const forModel = await tool.toModelOutput({ toolCallId: options.toolCallId, input, output });
  return textOf('value' in forModel ? forModel.value : (forModel.reason ?? 'The call was denied.'));
}

/** A generator yields its progress, and then its result. */
async function lastValueOf(returned: unknown): Promise<unknown> {
  if (!(Symbol.asyncIterator in Object(returned))) return returned;
  let last: unknown;
  for await (const value of returned as AsyncIterable<unknown>) last = value;
  return last;
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value ?? null);
}
