/**
 * Reports unhandled rejections and uncaught exceptions until the returned function is called. The process keeps
 * running.
 */
export function onUnhandledRejection(listener: (error: unknown) => void): () => void {
  process.on('unhandledRejection', listener);
  process.on('uncaughtException', listener);
  return () => {
    process.off('unhandledRejection', listener);
    process.off('uncaughtException', listener);
  };
}
