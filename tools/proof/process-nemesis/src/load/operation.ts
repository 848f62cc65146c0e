import type { KeyValueInput, KeyValueOutput } from '@flotilla/linearizability';

/** A request for one key. No value is written twice. */
export type Request = Exclude<KeyValueInput<string>, { readonly type: 'append' }>;

/** The answer to a request. */
export type Answer = KeyValueOutput<string>;
