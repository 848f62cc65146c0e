import type { Command, KeyRange } from '@flotilla/protocol';

type Operation = Command['operation'];

/** What a client asks of the server's gate for a token, when it works in the name of that token's subject. */
export interface PrincipalGate {
  authorize(request: { kind: 'command'; command: Command } | { kind: 'keyspace'; name: string }): void;
  /** Checks an operation in a keyspace that may not exist yet. */
  authorizeIn(keyspace: string | number, operation: Operation): void;
  admit(request: { kind: 'watch'; keyspace: number; range: KeyRange }): void;
  /** Checks a command, and returns the one to send. @param writtenBytes Undefined for a read */
  admitCommand<C extends Command>(command: C, writtenBytes: number | undefined): C;
  chargeRead(operation?: Operation): void;
  chargeWrite(bytes: number, operation: Operation): void;
  lacksName(keyspace: number): boolean;
  learnName(keyspace: number, name: string): void;
  lookUpNames(): Promise<unknown>;
}
