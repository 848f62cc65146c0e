import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { microtask } from '@flotilla/runtime/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { closeInOrder } from '../close-in-order.js';
import { inOwnContext } from '../lifecycle/own-context.js';
import type { Logger } from '../log/logger.js';
import type { ServerConfig } from '../server/server-config.js';
import { embeddedLogger } from './embedded-log.js';
import type { EmbeddedOptions } from './embedded-options.js';

/** The program around a server, as the server sees it. */
export interface Program {
  readonly logger: Logger;
  /** Reports a failure. */
  readonly failed: (error: FlotillaError) => void;
  /** Closes the storage and the transports that the program gave. It is the last step of a stop. */
  readonly close: () => Promise<void>;
}

interface Stoppable {
  stop(): Promise<void>;
}

/** A server that runs in this process, or is starting. */
interface Occupant {
  readonly place: string;
  /** Undefined if the start has failed. */
  readonly server: Promise<Stoppable | undefined>;
}

/** The list is global, because a development server may load Flotilla again together with the edited module. */
const OCCUPANTS = Symbol.for('flotilla.servers');

function occupants(): Set<Occupant> {
  return ((globalThis as { [OCCUPANTS]?: Set<Occupant> })[OCCUPANTS] ??= new Set());
}

/** Starts a server inside a program: in a context of its own, with the program's log, and after its predecessor. */
export async function startInProgram<Server extends Stoppable>(
  options: EmbeddedOptions,
  config: ServerConfig,
  start: (program: Program) => Promise<Server>,
): Promise<Server> {
  const place = config.dataFolder || config.node.listen.join(', ');
  const earlier = [...occupants()].filter((each) => each.place === place);
  const name = options.folder === undefined ? `the member at ${place}` : `the member with the folder ${options.folder}`;
  const logger = embeddedLogger(options, name, systemRuntime);
  const failed = (error: FlotillaError): void => {
    const { onFailed } = options;
    logger.error('server.failed', { error, cause: error.cause });
    // Outside of the loop's turn, since the program may stop the server.
    if (onFailed !== undefined) inOwnContext(() => microtask(() => onFailed(error)));
    else if (options.logger === undefined) console.error(`flotilla: ${name} reports:`, error);
  };
  const close = (): Promise<void> => closeParts(options).finally(() => occupants().delete(occupant));
  const starting = inOwnContext(async () => {
    // A stop closes everything even if it fails. Should the folder or a port still be held, this start reports that.
    if (options.takeOver === true) await Promise.allSettled(earlier.map(async ({ server }) => (await server)?.stop()));
    return await start({ logger, failed, close });
  });
  // The caller gets the error of a failed start below. A successor only needs to know that nothing is left to stop.
  const occupant: Occupant = { place, server: starting.catch(() => undefined) };
  occupants().add(occupant);
  try {
    return await starting;
  } catch (error) {
    occupants().delete(occupant);
    throw earlier.length > 0 && isFlotillaError(error, 'StorageLocked') ? lockedHere(error) : error;
  }
}

/** Runs a start with the checks of its options. If it fails, the parts that the program gave are closed. */
export async function closingOnFailure<Server>(
  options: EmbeddedOptions,
  start: () => Promise<Server>,
): Promise<Server> {
  try {
    return await start();
  } catch (error) {
    // The parts may be the very thing that was wrong, so only the first error counts.
    await Promise.allSettled([closeParts(options)]);
    throw error;
  }
}

async function closeParts({ storage, transports = [] }: EmbeddedOptions): Promise<void> {
  await closeInOrder(...[storage, ...[transports].flat()].map((part) => async () => part?.close()));
}

function lockedHere(cause: FlotillaError<'StorageLocked'>): FlotillaError {
  const { details } = cause;
  const message =
    `this process already runs a server on the folder ${details.path}. Stop that one first, or use another folder. ` +
    'If a development server has loaded your module again, pass takeOver: true';
  return new FlotillaError('StorageLocked', { message, details, cause });
}
