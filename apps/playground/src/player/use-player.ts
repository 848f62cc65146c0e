import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Player } from './player.js';

/** Selects a value from the player at each change. The component renders again only if that value changed. */
export function usePlayer<T>(player: Player, select: (player: Player) => T): T {
  const latest = useRef(select);
  latest.current = select;
  const value = select(player);
  const shown = useRef(value);
  shown.current = value;
  const [, draw] = useState(0);
  useLayoutEffect(
    () =>
      player.watch(() => {
        if (!Object.is(latest.current(player), shown.current)) draw((count) => count + 1);
      }),
    [player],
  );
  return value;
}

/** Lets the player's time pass with that of the screen. */
export function useFrames(player: Player): void {
  useEffect(() => {
    let last = performance.now();
    let frame = requestAnimationFrame(function next(now) {
      player.frame(now - last);
      last = now;
      frame = requestAnimationFrame(next);
    });
    return () => cancelAnimationFrame(frame);
  }, [player]);
}
