import type { VNode } from 'preact';
import { Table } from '../view/table.js';
import type { ApiReader } from './api-reader.js';
import { Field, Listing, type Page, type Search } from './listing.js';
import { StoredText } from './stored-text.js';

/** A lock as the HTTP API lists it. */
interface Queue {
  readonly name?: string;
  readonly nameBase64?: string;
  readonly contenderCount: number;
  readonly holderCount: number;
  readonly contenders: readonly Contender[];
}

interface Contender {
  readonly token: number;
  readonly value?: string;
  readonly valueBase64?: string;
  readonly shared: boolean;
  readonly holds: boolean;
}

/** Locks and elections, with who holds them and who waits. */
export function LocksView({
  api,
  keyspaces,
}: {
  readonly api: ApiReader;
  readonly keyspaces: readonly string[];
}): VNode {
  const read = async (search: Search, start: string | undefined, signal: AbortSignal): Promise<Page<Queue, string>> => {
    const { prefix, keyspace, kind } = search;
    const parameters = { prefix, keyspace: keyspace || undefined, election: kind === 'Elections', cursor: start };
    const { locks, cursor } = await api.get<{ locks: Queue[]; cursor?: string }>('locks', parameters, signal);
    return { entries: locks, next: cursor };
  };
  return (
    <Listing
      read={read}
      show={(queues) => <Table of="texts" titles={['Name', 'Held by', 'Waiting']} rows={queues.map(cellsOf)} />}
      ifEmpty="None is held."
    >
      <Field label="Prefix" name="prefix" placeholder="all names" />
      <Field label="Keyspace" name="keyspace" placeholder="default" suggestions={keyspaces} />
      <label>
        Kind
        <select name="kind">
          <option>Locks</option>
          <option>Elections</option>
        </select>
      </label>
    </Listing>
  );
}

function cellsOf({ name, nameBase64, contenders, contenderCount, holderCount }: Queue): VNode[] {
  return [
    <StoredText text={name} base64={nameBase64} />,
    <Contenders shown={contenders.filter(({ holds }) => holds)} count={holderCount} />,
    <Contenders shown={contenders.filter(({ holds }) => !holds)} count={contenderCount - holderCount} />,
  ];
}

/** @param props.count - Includes those that the API has left out */
function Contenders({ shown, count }: { readonly shown: readonly Contender[]; readonly count: number }): VNode {
  return (
    <ul>
      {shown.map(({ token, value, valueBase64, shared }) => (
        <li key={token}>
          {value === '' ? 'a client that gave no name ' : <StoredText text={value} base64={valueBase64} />}
          <span class="note">
            fencing token {token}
            {shared ? ', shared' : ''}
          </span>
        </li>
      ))}
      {count > shown.length ? (
        <li class="note">
          {count} in all, of which {count - shown.length} are not shown
        </li>
      ) : null}
      {count === 0 ? <li class="note">nobody</li> : null}
    </ul>
  );
}
