import { badArgument, check } from '@flotilla/errors/internal';
import { encodeClientCommand, type Operation } from '@flotilla/protocol/internal';
import { KEYSPACE } from '../data/arguments.js';
import { type Caller, checkedCopy } from '../data/call.js';
import { checkKeyspaceName, withKeyspaceName } from '../keyspace/keyspace-name.js';
import type { ClientServices } from './client-services.js';
import type { CallRunner, Scope, ScopedCall, ScopedIteration, ScopedOptions } from './scope.js';

/** An operation is valid in all keyspaces that are pinned to a group, or in none. */
const ANY_PINNED_KEYSPACE = 1;

/** Runs calls in a scope. The client, a keyspace and a visitor of the HTTP API are each a view of one core. */
export class ClientCore implements CallRunner {
  readonly services: ClientServices;
  readonly scope: Scope;
  /** Sends single commands, for the principal and under the guard of the scope. */
  readonly caller: Caller;

  constructor(services: ClientServices, scope: Scope) {
    this.services = services;
    this.scope = scope;
    this.caller = scope.guard === undefined ? services.caller : services.caller.under(scope.guard);
  }

  /**
   * A core with the same connections, whose scope differs in the given parts.
   *
   * @throws {FlotillaError} InvalidArgument
   */
  with(scope: Scope): ClientCore {
    const { keyspace, principal } = scope;
    if (typeof keyspace === 'string') checkKeyspaceName(keyspace);
    else if (keyspace !== undefined) check('keyspace', keyspace, KEYSPACE);
    const services = principal === undefined ? this.services : this.services.actingFor(principal);
    return new ClientCore(services, { ...this.scope, ...scope });
  }

  /** @throws {FlotillaError} InvalidArgument if both the scope and the options name a keyspace */
  checkKeyspaceOption({ keyspace }: Pick<ScopedOptions, 'keyspace'>): void {
    if (keyspace === undefined || this.scope.keyspace === undefined) return;
    throw badArgument('keyspace', 'be left out in a call on client.keyspace(name)', keyspace);
  }

  /**
   * Returns the operation to send. One that may have to wait for its keyspace is checked and copied now. The principal
   * pays now, so a call that is refused has created no keyspace and taken no permit.
   */
  prepare<Op extends Operation>(operation: Op, options: Pick<ScopedOptions, 'keyspace'>): Op {
    const { keyspace = options.keyspace ?? 0, principal } = this.scope;
    const gate = principal?.gate;
    const isNamed = typeof keyspace === 'string';
    const command = isNamed ? checkedCopy({ keyspace: ANY_PINNED_KEYSPACE, operation }) : { keyspace, operation };
    if (operation.kind === 'range') gate?.chargeRead(operation);
    else {
      gate?.authorizeIn(keyspace, operation);
      gate?.chargeWrite(encodeClientCommand(command).length, operation);
    }
    return command.operation;
  }

  run<O extends ScopedOptions, T>(call: ScopedCall<O, T>): Promise<T> {
    const { gate } = this.scope;
    if (gate !== undefined && call.waits !== true) return gate.run(() => this.#run(call));
    // A stop does not wait for a call that may wait for ever. It ends it, and the outcome is definite.
    gate?.checkOpen();
    return this.#run(call);
  }

  #run<O extends ScopedOptions, T>(call: ScopedCall<O, T>): Promise<T> {
    const { keyspace, principal } = this.scope;
    if (keyspace === undefined) return call.send(call.options, 0);
    this.checkKeyspaceOption(call.options);
    if (typeof keyspace === 'number') return call.send({ ...call.options, keyspace }, 0);
    return this.services.named.run(keyspace, call, principal?.gate);
  }

  /** An iteration stays with the keyspace that gave its first item. */
  iterate<O extends ScopedOptions, T>(iteration: ScopedIteration<O, T>): AsyncGenerator<T, void, undefined> {
    if (this.scope.keyspace === undefined) return iteration.open(iteration.options);
    this.checkKeyspaceOption(iteration.options);
    return this.#iterate(iteration, this.scope.keyspace);
  }

  async *#iterate<O extends ScopedOptions, T>(
    iteration: ScopedIteration<O, T>,
    keyspace: string | number,
  ): AsyncGenerator<T, void, undefined> {
    const begun = await this.run({
      ...iteration,
      send: async (options) => {
        const items = iteration.open(options);
        return { items, first: await items.next() };
      },
    });
    if (begun === undefined) return;
    const { items, first } = begun;
    try {
      for (let step = first; step.done !== true; step = await items.next()) yield step.value;
    } catch (error) {
      throw withKeyspaceName(error, keyspace);
    } finally {
      await items.return();
    }
  }
}
