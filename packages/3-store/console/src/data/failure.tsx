import type { VNode } from 'preact';
import { ApiError } from './api-reader.js';
import { grantCommand } from './grant-command.js';
import { printable } from './shown-text.js';

/** Why a request has failed. If the token lacks a grant, also the command that makes a token with it. */
export function Failure({ error }: { readonly error: Error }): VNode {
  const grant = error instanceof ApiError ? error.grant : undefined;
  return (
    <div class="failure" role="alert">
      <p>{printable(error.message)}</p>
      {grant === undefined ? null : (
        <p class="note">
          This command makes a token with that grant: <code>{printable(grantCommand(grant))}</code>
        </p>
      )}
    </div>
  );
}
