import { LOCAL_APPEND_THREAD, LOCAL_APPLY_THREAD, type Message } from '@flotilla/raft-core';

/** Messages in flight, in the order in which they were sent. */
export class MessagesInFlight {
  #messages: readonly Message[] = [];

  add(messages: readonly Message[]): void {
    this.#messages = [...this.#messages, ...messages];
  }

  /** Whether there are messages to `to`. */
  hasFor(to: number): boolean {
    return this.#messages.some((message) => message.to === to);
  }

  /** Removes and returns the messages to `to`, optionally of one type only, in order. */
  take(to: number, type?: number): readonly Message[] {
    return this.#takeWhere((message) => message.to === to && (type === undefined || message.type === type));
  }

  /** Like `take`, but keeps messages that a node sends to itself or to its storage, as these are never lost. */
  takeToDrop(to: number, type?: number): readonly Message[] {
    return this.#takeWhere(
      (message) => message.to === to && !isLocal(message) && (type === undefined || message.type === type),
    );
  }

  #takeWhere(matches: (message: Message) => boolean): readonly Message[] {
    const taken = this.#messages.filter(matches);
    this.#messages = this.#messages.filter((message) => !matches(message));
    return taken;
  }
}

function isLocal({ from, to }: Message): boolean {
  return from === to || isStorageThread(from) || isStorageThread(to);
}

function isStorageThread(id: number): boolean {
  return id === LOCAL_APPEND_THREAD || id === LOCAL_APPLY_THREAD;
}
