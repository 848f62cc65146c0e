import type { ServerStatus as FullStatus } from '@flotilla/node/internal/server';

// The fleet does not depend on the server, so it lacks the types of these fields.
declare module '@flotilla/fleet' {
  interface ServerStatus extends Pick<FullStatus, 'certificate' | 'health' | 'memory'> {}
}
