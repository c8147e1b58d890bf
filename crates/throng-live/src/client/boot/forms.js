// Inputs and submits of forms.

const SUBMIT_RETRY_MS = 25;

// Carries out the marks that `Form` puts on its inputs.
function updateInput(from, to) {
  // The server has not received this text, so its render would erase it. The render of a new join has no
  // mark yet: it is applied before the diff of the form's recovery.
  const keepsMark = from.hasAttribute("data-too-large") && !from.closest(".phx-connected");
  if (to.hasAttribute("data-too-large") || keepsMark) {
    to.value = from.value;
    to.checked = from.checked;
  }
  // The view has reset its form, so the input counts as unused again.
  if (to.hasAttribute("data-initial") && !from.hasAttribute("data-initial")) {
    for (const element of [from, to]) {
      delete element.phxPrivate?.["phx-has-focused"];
      delete element.phxPrivate?.["phx-has-submitted"];
    }
  }
}

// The client lets a submit wait only for files that the server has allowed, which takes two round trips
// after their choice. An earlier submit would leave without them.
function delayEarlySubmits(liveSocket) {
  const delayed = new WeakSet();
  async function delay(event) {
    const form = event.target;
    const isEarly = () => [...form.querySelectorAll("input[data-phx-active-refs]")].some(awaitsPermission);
    if (!isEarly() && !delayed.has(form)) return;
    event.preventDefault();
    event.stopImmediatePropagation();
    if (delayed.has(form)) return;
    delayed.add(form);
    const isAlive = () => liveSocket.main?.isConnected() && form.isConnected;
    while (isAlive() && isEarly()) await sleep(SUBMIT_RETRY_MS);
    delayed.delete(form);
    if (isAlive()) form.requestSubmit(event.submitter?.form === form ? event.submitter : undefined);
  }
  addEventListener("submit", delay, { capture: true });
}

function awaitsPermission(input) {
  // Changes to the attributes of a locked input are held back.
  const isLocked = input.closest("[data-phx-ref-lock]") && input.phxPrivate?.files?.length > 0;
  const { phxActiveRefs, phxPreflightedRefs } = input.dataset;
  return !input.disabled && (isLocked || phxActiveRefs !== phxPreflightedRefs);
}
