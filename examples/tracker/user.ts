// The directory: one instance for each user, with the teams that have invited them.
import { defineMachine } from 'flotilla';

export const user = defineMachine({
  initial: () => ({ teams: new Set<string>() }),
  commands: {
    joined(state): void {
      state.teams.add(String(this.sender?.key));
    },
  },
  queries: { teams: (state) => [...state.teams].toSorted() },
});
