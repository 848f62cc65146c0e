export type { ScheduledCommand } from './stored/timer-format.js';
export type { FailedTimer } from './stored/trace-format.js';
export type { Failure, OutboxItem } from './stored/outbox-format.js';
