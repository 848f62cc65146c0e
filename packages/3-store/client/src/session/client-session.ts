import { CallerSession } from '@flotilla/wire/internal';

/** One session of a client, with the requests that wait for it. */
export class ClientSession<Request> extends CallerSession {
  /** `opening`: its registration is in flight, and no command was sent. `ended`: it must not be reused. */
  state: 'opening' | 'open' | 'ended' = this.opens === undefined ? 'opening' : 'open';
  /** One of its commands was answered, so the group has had the session. */
  isConfirmed = false;
  /** Names the vShard or group whose commands it takes now. */
  key = 0;
  /** Requests that wait for the registration. */
  readonly waiting: Set<Request> = new Set();
  /** The pending registration. */
  registering: Request | undefined;
  /** The group of its last command. */
  group = 0;

  /** Whether a command waits for its outcome. */
  get isBusy(): boolean {
    return this.unacknowledged > 0;
  }

  /** Whether it may take another command. */
  isLive(now: number): boolean {
    return this.state === 'opening' || !this.isStale(now);
  }
}
