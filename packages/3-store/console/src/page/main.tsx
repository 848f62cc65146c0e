import { render } from 'preact';
import { ConsoleView } from './console-view.js';

const root = document.querySelector('#app');
if (root === null) throw new Error('the page has no element #app');
render(<ConsoleView />, root);
