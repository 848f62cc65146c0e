// A member with a chat, whose model counts from where its answer has got to.
// Arguments: the URL of the built package, and the member's options as JSON.
import { once } from 'node:events';
import process from 'node:process';

const [flotilla, json] = process.argv.slice(2);
const { defineMachine, replicate } = await import(flotilla);

const chat = defineMachine({
  keyed: true,
  initial: () => ({ lines: [], answer: '', attempts: 0 }),
  commands: {
    post: (state, line) => (state.lines.push(line), line),
    forget: (state, start) => void (state.lines = state.lines.filter((line) => !line.startsWith(start))),
    ask(_state, words) {
      this.effect('count', [words], { done: 'finish', timeoutMs: 600_000 });
    },
    piece: (state, text) => void (state.answer += text),
    finish: (state, attempts) => void (state.attempts = attempts),
  },
  queries: { view: ({ answer, attempts }) => ({ answer, attempts }) },
  effects: {
    async count(words) {
      const { answer } = await this.instance.view();
      for (let word = answer.split(' ').length - 1; word < words && !this.signal.aborted; word++) {
        void this.instance.piece(`${word} `);
        await new Promise((resolve) => setTimeout(resolve, 10));
      }
      return this.attempt;
    },
  },
});

const member = await replicate({ machines: { chat }, ...JSON.parse(json) });
await member.ready();
console.log('ready');
await once(process, 'SIGTERM');
await member.stop();
process.exit();
