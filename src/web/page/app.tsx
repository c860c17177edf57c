/** Starts the page. */
import { render } from "preact";

render(<h1>outbox</h1>, document.body);
