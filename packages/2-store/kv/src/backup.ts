export * from './deprecated-backup.js';
