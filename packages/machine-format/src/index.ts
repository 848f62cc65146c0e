export type { ScheduledCommand } from './stored/timer-format.js';
