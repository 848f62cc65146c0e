/** `thread-main.ts` as one script. `build-thread.mjs` puts it into the built module; unbuilt sources have none. */
export const THREAD_SOURCE: string | undefined = undefined;
