/** One step of a test that tells a story. A failure names the step. */
export async function step(title: string, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (error instanceof Error) error.message = `in the step "${title}": ${error.message}`;
    throw error;
  }
}
