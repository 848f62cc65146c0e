/** What the flotilla command says when it ends. */
const OF_THE_PROGRAM = /^flotilla[\w ]*: ./;
/** How Node, V8 and Deno introduce what ended a process: `TypeError: …`, `FATAL ERROR: …`, `error: Uncaught …`. */
const OF_THE_RUNTIME = /^(Uncaught )?([A-Z]\w*(Error|Exception)\b.*|FATAL ERROR|error): ./;
/** Frames of a stack, and what surrounds them. */
const NOISE = /^(\s+at |\s*\^|\s*\d+: 0x|Node\.js v\d|-{3,}|[{}\s]*$)/;

/**
 * The line of a server's log that says best why it ended: not the last one, which may belong to a stack trace. Empty
 * for an empty log.
 */
export function endReason(log: string): string {
  const lines = log.split('\n');
  for (const pattern of [OF_THE_PROGRAM, OF_THE_RUNTIME]) {
    const line = lines.findLast((candidate) => pattern.test(candidate));
    if (line !== undefined) return line;
  }
  return lines.findLast((line) => !NOISE.test(line)) ?? '';
}
