/** The environment variables with the secrets of backups. Secrets are never flags, which other users can see. */
export const BACKUP_VARIABLES = {
  accessKeyId: 'FLOTILLA_BACKUP_ACCESS_KEY_ID',
  secretAccessKey: 'FLOTILLA_BACKUP_SECRET_ACCESS_KEY',
  sessionToken: 'FLOTILLA_BACKUP_SESSION_TOKEN',
  region: 'FLOTILLA_BACKUP_REGION',
  encryptionKey: 'FLOTILLA_BACKUP_ENCRYPTION_KEY',
} as const;
