/** Starts the page. */
import { render } from "preact";
import { App } from "./app.tsx";
import { connection } from "./server/connection.ts";

void connection.start().then(() => render(<App />, document.getElementById("page") as HTMLElement));
