import { compare, toHex } from '@flotilla/bytes/internal';
import { FlotillaError } from '@flotilla/errors';
import type {
  Command,
  CommandAnswer,
  KeyValue,
  Operation,
  OperationAnswer,
  RangeAnswer,
  RangeOperation,
} from '@flotilla/protocol';
import { decodeCommand, encodeAnswer, encodeErrorAnswer } from '@flotilla/protocol/internal';
import { decodeSessionEnvelope } from '@flotilla/wire/internal';

interface Session {
  acknowledged: number;
  readonly results: Map<number, Uint8Array>;
}

/** The state of one group, shared by all fake nodes as if replication took no time. Records what it applied. */
export class FakeGroup {
  readonly group: number;
  /** 0 if there is no leader. */
  leader: number;
  revision = 1;
  readonly pairs = new Map<string, KeyValue>();
  readonly sessions = new Map<string, Session>();
  /** The key of each applied put, including repeats. */
  readonly applied: string[] = [];
  registrations = 0;

  constructor(group: number, leader: number) {
    this.group = group;
    this.leader = leader;
  }

  /** Applies an envelope. Returns the encoded result, with its leading byte. */
  apply(bytes: Uint8Array): Uint8Array {
    const envelope = decodeSessionEnvelope(bytes);
    switch (envelope.kind) {
      case 'bare':
        return ok(this.#execute(envelope.command));
      case 'register': {
        this.registrations++;
        const id = keyOf(envelope.clientId, envelope.vshard);
        if (!this.sessions.has(id)) this.sessions.set(id, { acknowledged: 0, results: new Map() });
        return ok(new Uint8Array(0));
      }
      case 'expire':
        for (const { clientId, vshard } of envelope.sessions) this.sessions.delete(keyOf(clientId, vshard));
        return ok(new Uint8Array(0));
      case 'command': {
        const { clientId, vshard, sequence, acknowledged, command } = envelope;
        const session = this.sessions.get(keyOf(clientId, vshard));
        if (session === undefined || sequence <= session.acknowledged) throw expired();
        session.acknowledged = Math.max(session.acknowledged, acknowledged);
        for (const old of session.results.keys()) if (old <= session.acknowledged) session.results.delete(old);
        const known = session.results.get(sequence);
        if (known !== undefined) return ok(known);
        const result = this.#execute(command);
        session.results.set(sequence, result);
        return ok(result);
      }
    }
  }

  read(command: Uint8Array): Uint8Array {
    return this.#execute(command);
  }

  #execute(bytes: Uint8Array): Uint8Array {
    const command: Command = decodeCommand(bytes);
    const { operation } = command;
    try {
      const before = this.revision;
      const answer = this.#whole(operation, before + 1);
      return encodeAnswer({ revision: this.revision, answer });
    } catch (error) {
      return encodeErrorAnswer(error);
    }
  }

  #whole(operation: Command['operation'], revision: number): CommandAnswer['answer'] {
    switch (operation.kind) {
      case 'compact':
        return { kind: 'compact' };
      case 'leaseRevoke':
      case 'leaseCheckpoint':
      case 'keyCheckpoint':
      case 'leaseExpire':
      case 'leaseKeepAlive':
      case 'leaseList':
      case 'call':
      case 'query':
      case 'keyspaceCreate':
      case 'keyspaceDrop':
        throw new Error('this group has no leases, machine or named keyspaces');
      default:
        return this.#operation(operation, revision);
    }
  }

  #operation(operation: Operation, revision: number): OperationAnswer {
    switch (operation.kind) {
      case 'leaseGrant':
      case 'number':
        throw new Error('this group has no leases and no numbers');
      case 'put': {
        const id = toHex(operation.key);
        const prev = this.pairs.get(id);
        this.revision = revision;
        this.applied.push(new TextDecoder().decode(operation.key));
        this.pairs.set(id, {
          key: operation.key.slice(),
          value: operation.value.slice(),
          createRevision: prev?.createRevision ?? revision,
          modRevision: revision,
          version: (prev?.version ?? 0) + 1,
          lease: 0,
        });
        return { kind: 'put', prevKv: operation.prevKv ? prev : undefined };
      }
      case 'deleteRange': {
        const gone = this.#within(operation);
        if (gone.length > 0) this.revision = revision;
        for (const kv of gone) this.pairs.delete(toHex(kv.key));
        return { kind: 'deleteRange', deleted: gone.length, prevKvs: operation.prevKv ? gone : [] };
      }
      case 'range':
        return this.range(operation);
      case 'txn':
        return {
          kind: 'txn',
          succeeded: true,
          answers: operation.success.map((member) => this.#operation(member, revision)),
        };
    }
  }

  range(operation: RangeOperation): RangeAnswer {
    if (operation.revision > this.revision) {
      throw new FlotillaError('FutureRevision', {
        message: 'not yet',
        details: { revision: operation.revision, currentRevision: this.revision },
      });
    }
    const found = this.#within(operation);
    if (operation.sortOrder === 'descend') found.reverse();
    const kvs = operation.limit === 0 ? found : found.slice(0, operation.limit);
    return {
      kind: 'range',
      kvs: operation.countOnly ? [] : kvs.map((kv) => (operation.keysOnly ? { ...kv, value: new Uint8Array(0) } : kv)),
      count: found.length,
      more: !operation.countOnly && kvs.length < found.length,
    };
  }

  #within({ key, end }: { readonly key: Uint8Array; readonly end: Uint8Array | undefined }): KeyValue[] {
    const open = end?.length === 1 && end[0] === 0;
    return [...this.pairs.values()]
      .filter((kv) => {
        if (end === undefined) return compare(kv.key, key) === 0;
        return compare(kv.key, key) >= 0 && (open || compare(kv.key, end) < 0);
      })
      .sort((a, b) => compare(a.key, b.key));
  }
}

function ok(inner: Uint8Array): Uint8Array {
  return Uint8Array.from([0, ...inner]);
}

function keyOf(clientId: Uint8Array, vshard: number): string {
  return `${toHex(clientId)} ${vshard}`;
}

function expired(): FlotillaError {
  return new FlotillaError('SessionExpired', { message: 'no such session', details: { session: 'x' } });
}
