// Keeps a page up to date, and copies commands. The pages also work without this script.

const main = /** @type {HTMLElement} */ (document.getElementById("main"));
const offline = /** @type {HTMLElement} */ (document.getElementById("offline"));
const responseTimeout = 15_000;

/**
 * Changes current to match next. Elements stay in place, so that the focus, the selection, typed
 * text and open details survive.
 * @param {Node} current
 * @param {Node} next
 */
function patch(current, next) {
  if (current.isEqualNode(next)) return;
  if (current instanceof Element && next instanceof Element) {
    patchAttributes(current, next);
    patchChildren(current, next);
  } else {
    current.nodeValue = next.nodeValue;
  }
}

/**
 * @param {Element} current
 * @param {Element} next
 */
function patchAttributes(current, next) {
  for (const name of new Set([...current.getAttributeNames(), ...next.getAttributeNames()])) {
    const value = next.getAttribute(name);
    if (name === "open" || value === current.getAttribute(name)) continue;
    if (value === null) current.removeAttribute(name);
    else current.setAttribute(name, value);
  }
}

/**
 * Matches children by their ID, and otherwise by position. An element whose ID changes is replaced.
 * @param {Element} current
 * @param {Element} next
 */
function patchChildren(current, next) {
  const wanted = [...next.childNodes];
  const wantedIDs = new Set(wanted.map(idOf).filter(Boolean));
  wanted.forEach((node, i) => {
    const id = idOf(node);
    const match = id ? [...current.children].find((child) => idOf(child) === id) : current.childNodes[i];
    if (!match || match.nodeName !== node.nodeName || idOf(match) !== id) {
      current.insertBefore(node, current.childNodes[i] ?? null);
      return;
    }
    for (let other = current.childNodes[i]; other && other !== match; other = current.childNodes[i]) {
      if (wantedIDs.has(idOf(other))) current.insertBefore(match, other);
      else other.remove();
    }
    patch(match, node);
  });
  while (current.childNodes.length > wanted.length) current.lastChild?.remove();
}

/** @param {Node} node */
function idOf(node) {
  return node instanceof Element ? node.getAttribute("id") : null;
}

/** Requests the page again, and returns whether it is now up to date. */
async function update() {
  const response = await fetch(location.href, { signal: AbortSignal.timeout(responseTimeout) });
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  const next = page.getElementById("main");
  if (!next) return false;
  if (response.redirected) {
    main.dataset.refresh = "0";
    location.replace(response.url);
  } else {
    document.title = page.title;
    patch(main, next);
  }
  return true;
}

/** Replaces ages with times, because "2 sec ago" does not stay true on a page that is not updated. */
function freezeAges() {
  for (const age of main.querySelectorAll("time.age")) age.textContent = age.getAttribute("title");
}

async function keepUpdated() {
  while (Number(main.dataset.refresh) > 0) {
    await new Promise((resolve) => setTimeout(resolve, Number(main.dataset.refresh)));
    if (document.hidden) {
      freezeAges();
      await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
    }
    offline.hidden = await update().catch(() => false);
    if (!offline.hidden) freezeAges();
  }
  freezeAges();
}

document.addEventListener("click", (event) => {
  const code = event.target instanceof Element && event.target.closest("[data-copy]")?.previousElementSibling;
  if (!code) return;
  // The selection confirms the copy, and lets the reader copy by hand if the browser refuses.
  getSelection()?.selectAllChildren(code);
  navigator.clipboard?.writeText(code.textContent ?? "").catch(() => {});
});

// The sign-in page gets no cookie, so only this tells it of a session. Other ports cannot read it.
try {
  localStorage.setItem("home", document.body.dataset.home ?? "");
} catch {
  // Storage is disabled.
}

keepUpdated();
