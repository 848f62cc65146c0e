/**
 * A click handler that ignores the further clicks of a double click. After the first one, the button may do something
 * else, or another may lie under the pointer.
 */
export function onFirstClick(act: () => void): (event: MouseEvent) => void {
  return (event) => {
    if (event.detail <= 1) act();
  };
}

/** The click handler of a form's button, so that a double click submits once. */
export function submitOnFirstClick(event: MouseEvent): void {
  if (event.detail > 1) event.preventDefault();
}
