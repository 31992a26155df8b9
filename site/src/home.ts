/** The home page, which is the only page that has no file in the repository. */

import { writeFileSync } from "node:fs";
import { readFile, repository } from "./pages.js";

export function writeHome(out: string): void {
  const picture = /^!\[.*\]\(.*\)$/m.exec(readFile("README.md"))?.[0];
  if (!picture) throw new Error("README.md has no picture");
  const page = `---
layout: home
hero:
  name: ringfleet
  tagline: Add calling to your app, with a self-hosted service that makes phones ring and keeps calls up when a server crashes.
  actions:
    - { text: Tutorial, link: /docs/tutorial }
    - { text: Overview, link: /docs/overview, theme: alt }
---

${picture}

## Try it

\`\`\`sh
git clone ${repository}.git
cd ringfleet
go run ./cmd/node
\`\`\`

Then open \`http://localhost:8080\`, and make a video call between the two phones. [The README](README.md) has the figures
and the limits, and [the manual](docs/README.md) lists all pages.
`;
  writeFileSync(out, page);
}
