import { fileURLToPath } from 'node:url';
import { Subprocess } from '@flotilla/fleet';

/** Serves the built pages, as `npm run playground` does, on a free port. */
export interface PageServer extends Disposable {
  /** Ends with a slash. */
  readonly url: string;
}

export async function servePages(): Promise<PageServer> {
  const program = fileURLToPath(new URL('../serve.mjs', import.meta.url));
  const server = new Subprocess(process.execPath, [program, '--port', '0']);
  const url = await server.until('the pages are served', () => /http:\/\/\S+/.exec(server.stdout)?.[0]);
  return { url, [Symbol.dispose]: () => server.signal('SIGTERM') };
}
