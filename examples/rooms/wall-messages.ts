// What the wall and its pages both know.
export const NOTES_MAX = 200;
export const NOTE_LENGTH_MAX = 200;

export type Note = { id: string; user: string; text: string };
export type ToWall = { kind: 'note'; id: string; text: string } | { kind: 'typing' } | { kind: 'ping' };
export type FromWall = { kind: 'all' | 'new'; notes: Note[] } | { kind: 'typing'; user: string } | { kind: 'pong' };
