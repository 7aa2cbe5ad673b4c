// Keeps the status page current, or shows that it is not.  README.md has the design.
'use strict';

const PAUSE_MS = 2000;
const TIMEOUT_MS = 5000;
const MAX_AGE_MS = 8000;
const UPDATED_PARTS = ['h1', '#others', 'main', 'footer'];

let title = document.title;
let requestedAt = { date: Date.now() - performance.now(), ticks: 0 };
let failure = '';

// Returns the age of the data.  The date can be set back, and the ticks stop while the computer sleeps.
function age() {
  return Math.max(Date.now() - requestedAt.date, performance.now() - requestedAt.ticks);
}

function describeDuration(ms) {
  const units = [['day', 86400000], ['hour', 3600000], ['minute', 60000]];
  const [unit, size] = units.find(([, length]) => ms >= 2 * length) ?? ['second', 1000];
  return new Intl.NumberFormat('en', { style: 'unit', unit, unitDisplay: 'long' }).format(Math.floor(ms / size));
}

// Marks the page as current or old, in its title, its notice and its style.
function showState() {
  const reason = failure || (age() > MAX_AGE_MS ? 'It is waiting for its server.' : '');
  const wanted = reason ? `Out of date: ${document.querySelector('h1').textContent}` : title;

  if (document.title !== wanted) document.title = wanted;
  document.documentElement.dataset.state = reason ? 'old' : 'current';
  document.getElementById('silent').hidden = !reason;
  if (!reason) return;
  setText('reason', reason);
  setText('age', `Its data is ${describeDuration(age())} old.`);
}

function setText(id, text) {
  updateChildren(document.getElementById(id), [new Text(text)]);
}

// Replaces only the words that differ, so that a selection of the others survives.
function updateText(node, text) {
  const [old, fresh] = [node.data.split(/\b/), text.split(/\b/)];
  let offset = 0;

  while (old.length > 0 && old.at(-1) === fresh.at(-1)) {
    old.pop();
    fresh.pop();
  }
  while (old.length > 0 && (old[0] === fresh[0] || old.length === fresh.length)) {
    const [before, after] = [old.shift(), fresh.shift()];
    if (before !== after) node.replaceData(offset, before.length, after);
    offset += after.length;
  }
  node.replaceData(offset, old.join('').length, fresh.join(''));
}

// Makes a node equal to a fresh one of the same kind.  Whether <details> are open is up to the reader.
function updateNode(node, fresh) {
  if (node.isEqualNode(fresh)) return;
  if (node instanceof CharacterData) {
    updateText(node, fresh.data);
    return;
  }
  for (const name of new Set([...node.getAttributeNames(), ...fresh.getAttributeNames()])) {
    if (name === 'open') continue;
    if (fresh.hasAttribute(name)) node.setAttribute(name, fresh.getAttribute(name));
    else node.removeAttribute(name);
  }
  updateChildren(node, [...fresh.childNodes]);
}

// Maps each fresh node to the most similar old one.  The same heading, as of a row, outweighs all shared words.
function matchNodes(oldNodes, freshNodes) {
  const describe = node => ({
    node, heading: node.firstChild?.textContent, words: new Set((node.outerHTML ?? node.data).split(/\W+/)),
  });
  const similarity = (a, b) => {
    const shared = [...a.words].filter(word => b.words.has(word)).length;
    return Number(a.heading === b.heading) + shared / (a.words.size + b.words.size);
  };
  const candidates = oldNodes.map(describe);
  const pairs = freshNodes.map(describe).flatMap(fresh => candidates
    .filter(old => old.node.nodeName === fresh.node.nodeName)
    .map(old => ({ old: old.node, fresh: fresh.node, score: similarity(old, fresh) })));
  const unmatched = new Set(oldNodes);
  const matches = new Map();

  for (const { old, fresh } of pairs.sort((a, b) => b.score - a.score)) {
    if (!matches.has(fresh) && unmatched.delete(old)) matches.set(fresh, old);
  }
  return { matches, unmatched };
}

// Gives an element the fresh children.  A moved node would lose selection and focus, so the others move around it.
function updateChildren(parent, freshNodes) {
  const { matches, unmatched } = matchNodes([...parent.childNodes], freshNodes);
  const isInUse = node => node.contains(document.activeElement) || getSelection().containsNode(node, true);

  for (const node of unmatched) node.remove();
  let next = parent.firstChild;
  for (const fresh of freshNodes) {
    const node = matches.get(fresh) ?? fresh;
    const isAhead = node !== fresh && next?.compareDocumentPosition(node) & Node.DOCUMENT_POSITION_FOLLOWING;

    if (node === next || (isAhead && isInUse(node))) next = node.nextSibling;
    else parent.insertBefore(node, next);
    updateNode(node, fresh);
  }
}

// Fetches the page and shows it.  Returns why that failed, or an empty string.
async function refresh() {
  const now = { date: Date.now(), ticks: performance.now() };
  const response = await fetch(location.origin + location.pathname + location.search, {
    headers: { Accept: 'text/html' }, cache: 'no-store', signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  const page = new DOMParser().parseFromString(await response.text(), 'text/html');

  if (response.status === 401) return 'Its server asks for a login.';
  if (!response.ok) return `Its server answers with error ${response.status}.`;
  if (!page.querySelector('#silent + main + footer')) return 'Its server answers with another page, such as a login form.';
  for (const selector of UPDATED_PARTS) {
    updateChildren(document.querySelector(selector), [...page.querySelector(selector)?.childNodes ?? []]);
  }
  title = page.title;
  requestedAt = now;
  return '';
}

// Refreshes forever.  Each timer is set after a request, because browsers throttle chained timers in hidden tabs.
async function poll() {
  failure = await refresh().catch(() => 'Its server does not answer.');
  showState();
  setTimeout(poll, PAUSE_MS);
}

// Marks the page as old before the browser suspends it, because its title stays visible.
function suspend() {
  failure = 'The browser has paused it.';
  showState();
}

document.addEventListener('freeze', suspend);
document.addEventListener('visibilitychange', showState);
window.addEventListener('pageshow', showState);
setInterval(showState, 500);
setTimeout(poll, PAUSE_MS);
showState();
