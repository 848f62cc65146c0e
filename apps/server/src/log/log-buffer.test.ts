import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { LogBuffer } from './log-buffer.js';
import type { LogSink } from './log-sink.js';

/** A sink that accepts text, refuses it, or blocks the writer. */
class Reader implements LogSink {
  state: 'reading' | 'gone' | 'paused' = 'reading';
  text = '';
  #continue: (() => void)[] = [];

  async write(text: string): Promise<void> {
    if (this.state === 'gone') throw Object.assign(new Error('write EPIPE'), { code: 'EPIPE' });
    if (this.state === 'paused') await new Promise<void>((resolve) => this.#continue.push(resolve));
    this.text += text;
  }

  resume(): void {
    this.state = 'reading';
    for (const goOn of this.#continue.splice(0)) goOn();
  }
}

function bufferFor(reader: Reader, charactersMax?: number): { world: VirtualWorld; log: LogBuffer } {
  const world = new VirtualWorld({ seed: 1 });
  const log = new LogBuffer({
    sink: reader,
    runtime: world.createRuntime(),
    resumed: (lines) => log.write(`${lines} dropped\n`),
    charactersMax,
  });
  return { world, log };
}

test.each(['gone', 'paused'] as const)(
  'while the reader is %s, lines are buffered up to the limit; they then arrive in order, and drops are reported',
  async (state) => {
    const reader = new Reader();
    const { world, log } = bufferFor(reader, 30);
    reader.state = state;
    for (let line = 0; line < 10; line++) log.write(`line ${line}\n`);
    await world.advance(5_000);
    expect(reader.text).toBe('');
    reader.resume();
    await world.advance(1_000);
    expect(reader.text).toBe('line 0\nline 1\nline 2\nline 3\n6 dropped\n');
    expect(log.metrics()[0]?.samples).toEqual([{ labels: {}, value: 6 }]);
    log.write('more\n');
    await world.advance(0);
    expect(reader.text).toMatch(/6 dropped\nmore\n$/);
  },
);

test('flush respects its timeout, and returns whether all lines were written', async () => {
  const reader = new Reader();
  const { world, log } = bufferFor(reader);
  log.write('a\n');
  log.write('b\n');
  expect(await world.settle(log.flush(100))).toBe(true);
  expect(reader.text).toBe('a\nb\n');
  reader.state = 'paused';
  log.write('c\n');
  const at = world.now();
  expect(await world.settle(log.flush(100))).toBe(false);
  expect(world.now() - at).toBe(100);
});
