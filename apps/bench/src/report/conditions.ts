import { cpus, totalmem, type } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

const GIB = 1024 ** 3;

/** The day, the hardware and the software of a measurement. */
export function describeMachine(): string {
  const day = new Date().toISOString().slice(0, 10);
  const hardware = `${cpus().length} cores of ${cpus()[0]?.model.trim()}, ${Math.round(totalmem() / GIB)} GiB`;
  return `${day}, ${hardware}, ${type()}, Node ${process.versions.node}`;
}

/** How busy the processors are during the next second, in percent. */
export async function busyPercent(): Promise<number> {
  const before = processorTimes();
  await delay(1_000);
  const after = processorTimes();
  return Math.round((100 * (after.busy - before.busy)) / (after.all - before.all));
}

function processorTimes(): { readonly busy: number; readonly all: number } {
  const times = cpus().map((cpu) => cpu.times);
  const busy = times.reduce((sum, { user, nice, sys, irq }) => sum + user + nice + sys + irq, 0);
  return { busy, all: times.reduce((sum, { idle }) => sum + idle, busy) };
}
