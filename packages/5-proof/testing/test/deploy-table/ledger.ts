// One application, as a typed machine and as a database. It stores payments, and some releases store their currency.
import { type AnyMachine, type CommandContext, databaseMachine, defineMachine } from '@flotilla/machine/internal';
import type { Database } from '@flotilla/sqlite-engine/internal/temporary';

export const KINDS = ['database', 'typed machine'] as const;
export type Kind = (typeof KINDS)[number];

/** The state of an instance, or the `db` of a tenant. */
type Own = Record<string, string> | Database;
export type Payment = { readonly currency?: string } & ReadonlyMap<string, unknown>;
export type Pay = (own: Own, id: string, payment: Payment, currency?: string) => void;

export interface Code {
  /** By name. Each gets the id of its payment first. */
  readonly functions: Readonly<Record<string, (own: Own, ...args: never[]) => void>>;
  readonly migrations?: readonly string[];
  readonly plainData?: AnyMachine['plainData'];
  readonly effects?: Readonly<Record<string, (id: string, payment: Payment) => Promise<unknown>>>;
  readonly previous?: AnyMachine;
}

/** Far beyond what a deploy takes (ms). */
export const DELAY_MS = 40_000;

/** The command `order` takes JSON, so that no call of it shows the properties of its work. */
export function machineOf(
  kind: Kind,
  { functions: commands, migrations = [], effects = {}, ...rest }: Code,
): AnyMachine {
  if (kind === 'typed machine') {
    return defineMachine({
      initial: () => ({}),
      commands: {
        ...commands,
        order(_: object, json: string) {
          order(this as never, json);
        },
      },
      queries: { stored: (state: Record<string, string>, id: string) => state[id] },
      effects,
      ...rest,
    } as never);
  }
  const code = {
    migrations: ['CREATE TABLE payments (id, value)', ...migrations],
    commands: { ...commands, order: (db: unknown, json: string) => order(db as never, json) },
    queries: {
      stored: (db: Database, id: string) => db.prepare('SELECT value FROM payments WHERE id = ?').get(id)?.['value'],
    },
  };
  return databaseMachine({ ...code, effects, ...rest }, {});
}

export function store(own: Own, id: unknown, value: unknown): void {
  if (typeof own.prepare !== 'function') Object.assign(own, { [String(id)]: String(value) });
  else (own as Database).prepare('INSERT INTO payments (id, value) VALUES (?, ?)').run(String(id), String(value));
}

function order(context: CommandContext, json: string): void {
  const { by, to, name, args } = JSON.parse(json);
  if (by === 'timer') context.schedule(context.now + DELAY_MS, name, ...args);
  else if (by === 'message') context.send('default', to, name, ...args);
  else context.effect(name, args, { done: to, attempts: 1_000 });
}
