/**
 * The settings of the search. VitePress sends the source of each function to the browser, so a function cannot use
 * anything else in this file.
 */

import type { DefaultTheme } from "vitepress";

/** Ranks the guides above the pages for specialists. */
function boostDocument(id: string): number {
  if (/\/(reference|contributors)\/|CHANGELOG/.test(id)) return 0.3;
  return /\/(clients|conformance)\//.test(id) ? 0.6 : 1;
}

/** Lets a singular and its plural find each other. */
function processTerm(term: string): string {
  return term.toLowerCase().replace(/(\w\w[^s])s$/, "$1");
}

/**
 * Returns a field of a section. The field "keywords" has the words that people search for, but the manual does not use.
 */
function extractField(section: Record<string, string>, field: string): string {
  if (field !== "keywords") return section[field]!;
  const keywords: Record<string, string> = {
    "tutorial.html#tutorial-from-the-clone-to-a-billed-video-call":
      "quickstart quick start getting started hello world",
    "operators/support.html#complaints-about-sound": "no audio no sound one-way audio cannot hear troubleshooting",
    "apps/groups.html#group-calls": "conference call three-way multi-party meeting",
    "apps/groups.html#transfer": "forward a call, blind cold warm attended transfer",
    "apps/recipes.html#who-is-online": "presence status",
    "backends/limits.html#a-number-of-calls-for-a-brand": "concurrent simultaneous calls limit quota tenant",
    "operators/livekit.html#recording": "record a call",
    "operators/security.html#who-may-ring-whom": "block a user, blacklist blocklist authorization permission",
  };
  return keywords[section.id!.replace(/.*\/docs\//, "")] ?? "";
}

export const miniSearch: DefaultTheme.LocalSearchOptions["miniSearch"] = {
  options: { processTerm, extractField, ...{ fields: ["keywords", "title", "titles", "text"] } },
  searchOptions: {
    combineWith: "AND",
    boostDocument,
    boost: { keywords: 20, title: 6, titles: 2, text: 1 },
    fuzzy: (term) => (term.length > 6 ? 1 : false), // or "zone" would find "one" and "none"
  },
};
