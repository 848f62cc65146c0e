import type { Files } from '@flotilla/storage';

/**
 * Opens parts for a conformance suite. An abandoned part can only give back its handles and its lock, as the system
 * does for a dead process. All its other calls fail.
 */
export function abandonable<Part extends { close(): Promise<void> }, Args extends unknown[]>(
  files: Files,
  open: (files: Files, ...args: Args) => Promise<Part>,
): { readonly open: (...args: Args) => Promise<Part>; readonly abandon: (part: Part) => Promise<void> } {
  let life = new AbortController();
  return {
    open: (...args) => open(until(life.signal, files), ...args),
    async abandon(part) {
      life.abort();
      life = new AbortController();
      await Promise.allSettled([part.close()]);
    },
  };
}

function until<T extends object>(signal: AbortSignal, target: T): T {
  return new Proxy(target, {
    get(_, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      return async (...args: unknown[]) => {
        if (name !== 'close') signal.throwIfAborted();
        const result = (await member.apply(target, args)) as object;
        return name === 'open' ? until(signal, result) : result;
      };
    },
  });
}
