import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { type ApiError, ApiReader } from './api-reader.js';
import { printable } from './shown-text.js';

/** How all cards reach the HTTP API. */
export interface Access {
  readonly api: ApiReader;
  readonly hasToken: boolean;
  /** Set once any card has been told that the token is missing, expired or revoked. */
  readonly refusal: ApiError | undefined;
  /** @param token Empty for none */
  readonly setToken: (token: string) => void;
}

/** The token stays in the page's memory, and is gone after a reload. */
export function useAccess(): Access {
  // An object, so that entering the same token again tries it again.
  const [entered, enter] = useState({ token: '' });
  const [refused, setRefused] = useState<{ readonly entered: object; readonly error: ApiError }>();
  const api = useMemo(() => new ApiReader(entered.token, (error) => setRefused({ entered, error })), [entered]);
  return {
    api,
    hasToken: entered.token !== '',
    refusal: refused?.entered === entered ? refused.error : undefined,
    setToken: (token) => enter({ token }),
  };
}

export function TokenForm({ access: { hasToken, refusal, setToken } }: { readonly access: Access }): VNode {
  const submit = (event: Event): void => {
    event.preventDefault();
    setToken((new FormData(event.currentTarget as HTMLFormElement).get('token') as string).trim());
  };
  return (
    <section class="card" aria-label="Access">
      <h2>{hasToken ? 'This server needs a new token' : 'This server shows data only to a token'}</h2>
      {hasToken && refusal !== undefined ? (
        <p class="failure" role="alert">
          {printable(refusal.message)}
        </p>
      ) : null}
      <form class="search" onSubmit={submit}>
        <label>
          Token
          <input name="token" type="password" autocomplete="off" required />
        </label>
        <button class="primary">Use</button>
      </form>
      <p class="note">
        This one reads all of the default keyspace:{' '}
        <code>flotilla token create --key token-key.json --subject me --all read --read _machine/</code>
      </p>
    </section>
  );
}
