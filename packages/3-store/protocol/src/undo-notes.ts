/** In the directory, it begins the keys that say which points of the backups were taken just before a restore. */
export const UNDO_POINTS_PREFIX = 'restores/undo-points/';
