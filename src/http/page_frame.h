/*-------------------------------------------------------------------------
 *
 * page_frame.h
 *	  What the status page has around its contents: style and script.
 *
 * Nothing is loaded from anywhere.  The script fetches the page again and exchanges those parts
 * of <main> that differ.  So readers keep their position, and screen readers say what is new.
 * Without scripts the page is complete, too.
 *
 * Copyright (c) 2026, pgraft contributors
 *
 *-------------------------------------------------------------------------
 */
#ifndef PGRAFT_HTTP_PAGE_FRAME_H
#define PGRAFT_HTTP_PAGE_FRAME_H

static const char page_begin[] =
"<!DOCTYPE html>\n"
"<html lang=\"en\">\n"
"<head>\n"
"<meta charset=\"utf-8\">\n"
"<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
"<style>\n"
":root { color-scheme: light dark; --text: #1c2330; --soft: #5a6372; --back: #fff; --line: #d8dde5;\n"
"  --good: #0b6b3a; --warning: #8a5200; --critical: #b3261e; --mark: #f3f5f9 }\n"
"@media (prefers-color-scheme: dark) { :root { --text: #e6e9ef; --soft: #a3adbd; --back: #14181f;\n"
"  --line: #353d4a; --good: #62d294; --warning: #f0b65a; --critical: #ff9a90; --mark: #1d232d } }\n"
"body { margin: 0 auto; padding: 1rem; max-width: 62rem; font: 1rem/1.5 system-ui, sans-serif;\n"
"  color: var(--text); background: var(--back) }\n"
"h1 { font-size: 1.5rem; margin: 0 0 1rem } h2 { font-size: 1.15rem; margin: 2rem 0 .5rem }\n"
".verdict { margin: 0; padding: .75rem 1rem; border-left: .3rem solid; background: var(--mark) }\n"
".good { color: var(--good) } .warning { color: var(--warning) } .critical { color: var(--critical) }\n"
".verdict span { color: var(--text) }\n"
"table { border-collapse: collapse; width: 100% }\n"
"th, td { text-align: left; padding: .4rem .75rem .4rem 0; border-bottom: 1px solid var(--line);\n"
"  vertical-align: top; overflow-wrap: break-word } td:last-child { overflow-wrap: anywhere }\n"
"thead th { color: var(--soft); font-weight: normal }\n"
"code { font: .9em/1.4 ui-monospace, monospace; color: var(--text); overflow-wrap: anywhere }\n"
"ul { padding: 0; list-style: none } li { padding: .5rem 0; border-bottom: 1px solid var(--line) }\n"
".hint, footer { color: var(--soft) } footer { margin-top: 2rem; font-size: .9rem } a { color: inherit }\n"
"@media (max-width: 44rem) { thead { position: absolute; clip-path: inset(50%); height: 1px; overflow: hidden }\n"
"  tr { display: block; padding: .5rem 0; border-bottom: 1px solid var(--line) }\n"
"  th, td { display: block; border: 0; padding: 0; overflow-wrap: anywhere } td[data-name]::before { content: attr(data-name) \": \";\n"
"  color: var(--soft) } }\n"
"</style>\n";

static const char page_end[] =
"<script>\n"
"setInterval(async () => {\n"
"  if (document.hidden || !getSelection().isCollapsed) return;\n"
"  const main = document.querySelector('main');\n"
"  try {\n"
"    const answer = await fetch(location.href, { headers: { Accept: 'text/html' }, signal: AbortSignal.timeout(2000) });\n"
"    const page = new DOMParser().parseFromString(await answer.text(), 'text/html');\n"
"    const fresh = page.querySelector('main');\n"
"    [...fresh.children].forEach((part, i) => {\n"
"      const old = main.children[i];\n"
"      if (old.outerHTML === part.outerHTML) return;\n"
"      old.className = part.className;\n"
"      old.innerHTML = part.innerHTML;\n"
"    });\n"
"    document.title = page.title;\n"
"    document.getElementById('silent').hidden = true;\n"
"  } catch { document.getElementById('silent').hidden = false; }\n"
"}, 2000);\n"
"</script>\n"
"</body>\n"
"</html>\n";

#endif							/* PGRAFT_HTTP_PAGE_FRAME_H */
