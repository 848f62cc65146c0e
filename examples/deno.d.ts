// For this repository's type checker, which does not know Deno. Deno does not need this file.
declare const Deno: {
  readonly args: readonly string[];
  serve(
    options: { hostname: string; port: number; onError?(error: unknown): Response },
    handler: (request: Request) => Promise<Response>,
  ): { readonly finished: Promise<void>; shutdown(): Promise<void> };
  addSignalListener(signal: 'SIGINT' | 'SIGTERM', listener: () => void): void;
  exit(): never;
};
