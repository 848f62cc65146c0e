import type { HistoryReader } from '@flotilla/node/internal/server';

/** The engine of SQLite is large, so only the commands that restore tenants load it. */
export async function loadHistoryReader(): Promise<HistoryReader> {
  return (await import('@flotilla/sqlite-engine/internal')).historyInFile;
}
