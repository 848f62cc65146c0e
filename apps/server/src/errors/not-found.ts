/** The requested item does not exist. The command ends with `ExitCode.notFound`. */
export class NotFound extends Error {
  override readonly name = 'NotFound';
}
