// Names that backup.ts keeps only because a release offered them.
export {
  /** @deprecated Internal to Flotilla. */ type BackupHead,
  /** @deprecated Internal to Flotilla. */ type BackupMark,
  /** @deprecated Internal to Flotilla. */ type BackupPart,
  /** @deprecated Internal to Flotilla. */ BackupWriter,
  /** @deprecated Internal to Flotilla. */ readBackup,
  /** @deprecated Internal to Flotilla. */ RestoredState,
} from './internal-backup.js';
