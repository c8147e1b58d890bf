// Keeps what a person has entered, until the view renders another value or the form is submitted.

// For each input with an entry, what the server has last rendered for it.
const entered = new WeakMap();
// Whether a box or a radio button was ticked after the last entry in its group.
const wasTicked = new WeakMap();
// All inputs that the person has changed.
const touched = new WeakSet();
// The inputs that have changed while no view could be told.
const unsent = new Set();
let hasTyped = false;
// Whether the person's last action was an entry.
let isTyping = false;
// What has to be done when the running patch ends.
const afterPatch = [];

const INPUTS = "input:not([type=file], [type=hidden], [type=submit], [type=button]), select, textarea";
const isCheckable = (input) => input.type === "checkbox" || input.type === "radio";
// See `form/mark.rs`.
const recordId = (input) => input.dataset.record?.split("-")[1] ?? "0";
const isEqual = (a, b) => JSON.stringify(a) === JSON.stringify(b);

function currentValue(input) {
  if (input.options) return [...input.selectedOptions].map(({ value }) => value);
  return isCheckable(input) ? input.checked : input.value;
}

function renderedValue(input) {
  if (!input.options) return isCheckable(input) ? input.defaultChecked : input.defaultValue;
  const chosen = [...input.options].filter((option) => option.defaultSelected);
  const shown = chosen.length > 0 || input.multiple ? chosen : [...input.options].slice(0, 1);
  return shown.map(({ value }) => value);
}

function setValue(input, value) {
  if (isEqual(currentValue(input), value)) return;
  if (input.options) for (const option of input.options) option.selected = value.includes(option.value);
  else input[isCheckable(input) ? "checked" : "value"] = value;
}

function setText(area, text) {
  const { value } = area;
  area.defaultValue = text;
  setValue(area, value);
}

// Whether an input shows what was rendered. A browser adjusts some values, and does the same in a copy.
function isAsRendered(input) {
  const copy = input.cloneNode(true);
  setValue(copy, renderedValue(input));
  return isEqual(currentValue(input), currentValue(copy));
}

function followTyping(liveSocket) {
  // The page was usable before this script has loaded.
  for (const input of document.querySelectorAll(`[data-phx-main] :is(${INPUTS})`)) {
    if (!isAsRendered(input)) noteEntry(input, false);
  }
  const note = ({ target }) => target.matches?.(INPUTS) && noteEntry(target, liveSocket.main?.isConnected());
  addEventListener("phx:navigate", ({ detail }) => (hasTyped &&= detail.patch));
  addEventListener("input", note, { capture: true });
  for (const type of ["click", "submit", "popstate"]) {
    addEventListener(type, () => (isTyping = false), { capture: true });
  }
}

function noteEntry(input, isSent) {
  hasTyped = isTyping = true;
  touched.add(input);
  if (!isSent) unsent.add(input);
  // The view decides on a box that sends its own event.
  if (isCheckable(input) && input.hasAttribute("phx-click")) return;
  const group = input.type === "radio" ? document.getElementsByName(input.name) : [input];
  for (const member of group) {
    wasTicked.set(member, member.checked);
    if (member.form === input.form && !entered.has(member)) entered.set(member, renderedValue(member));
  }
}

// Runs before the client updates an element.
function keepEntry(from, to, isJoin) {
  // A form that sends another event edits something else.
  if (from instanceof HTMLFormElement && from.getAttribute("phx-submit") !== to.getAttribute("phx-submit")) {
    if (!isJoin && !from.contains(document.activeElement)) afterPatch.push(() => showRendered(from));
  }
  const isAssigned = to.hasAttribute("phx-patch-focused");
  if (from === document.activeElement && from.validity?.badInput && !isAssigned) {
    // If both values are equal, the client sets the attribute, which empties a half-typed date.
    Object.defineProperty(to, "value", { value: NaN, writable: true });
  }
  // The client does not keep the rendered text of a text area up to date.
  const text = to.defaultValue;
  if (from.type === "textarea") afterPatch.push(() => from.defaultValue !== text && setText(from, text));
  if (!entered.has(from)) return;
  if (recordId(to) !== "0" && recordId(from) !== recordId(to)) {
    const rendered = renderedValue(to);
    entered.delete(from);
    return afterPatch.push(() => setValue(from, rendered));
  }
  const isSameField =
    from.name === to.name &&
    isCheckable(from) === isCheckable(to) &&
    (!isCheckable(from) || from.value === to.value) &&
    (isJoin || from.dataset.record === to.dataset.record);
  const value = isCheckable(from) ? wasTicked.get(from) : currentValue(from);
  if (isSameField && !isAssigned && isEqual(entered.get(from), renderedValue(to))) {
    if (from.options || isCheckable(from)) afterPatch.push(() => entered.has(from) && setValue(from, value));
    else if (from !== document.activeElement) to.value = value;
  } else if (isSameField && from === document.activeElement) {
    entered.set(from, renderedValue(to));
  } else {
    entered.delete(from);
  }
}

// Lets a form show the server's values. The client skips it while those are unchanged.
function showRendered(form) {
  for (const input of controlsOf(form)) {
    if (!input.matches(INPUTS) || input.closest("[phx-update=ignore], [data-too-large]")) continue;
    setValue(input, entered.get(input) ?? renderedValue(input));
    entered.delete(input);
    if (input.hasAttribute("data-initial")) markUnused(input);
  }
}

// A new view has new inputs. Returns a function that gives them the entries and the focus of the old ones.
function rememberEntries() {
  const focused = document.activeElement;
  const { selectionStart, selectionEnd } = focused;
  const old = uniqueInputs();
  return () => {
    for (const [key, input] of uniqueInputs()) {
      const before = old.get(key);
      if (!input || !touched.has(before)) continue;
      const isSameField =
        isEqual(entered.get(before), renderedValue(input)) && before.dataset.record === input.dataset.record;
      if (before !== focused && !isSameField) continue;
      setValue(input, currentValue(before));
      noteEntry(input, !unsent.has(before));
      if (before !== focused) continue;
      input.focus();
      if (typeof selectionStart === "number") input.setSelectionRange(selectionStart, selectionEnd);
    }
  };
}

// The inputs by what identifies them across views. A repeated key has none.
function uniqueInputs() {
  const inputs = new Map();
  for (const input of document.querySelectorAll(`[data-phx-main] :is(${INPUTS})`)) {
    const choice = isCheckable(input) && input.value;
    const key = JSON.stringify([input.form?.getAttribute("id"), input.id, input.name, choice]);
    inputs.set(key, inputs.has(key) ? null : input);
  }
  return inputs;
}

// After a rejoin, the client has recovered the forms itself.
function sendEarlyEntries(isFirstJoin) {
  const inputs = [...unsent].filter((input) => isFirstJoin && input.isConnected);
  unsent.clear();
  for (const input of inputs) input.dispatchEvent(new Event("input", { bubbles: true }));
}
