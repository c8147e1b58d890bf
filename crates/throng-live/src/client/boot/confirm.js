// Asks the question of `data-confirm` before a click or a submit. Plain pages get this file alone.

function askForConfirmations() {
  function ask(event, element) {
    if (!element?.dataset.confirm || confirm(element.dataset.confirm)) return;
    event.preventDefault();
    event.stopImmediatePropagation();
  }
  const clicked = (event) => event.target.closest?.("[data-confirm]:not(form)");
  addEventListener("click", (event) => ask(event, clicked(event)), { capture: true });
  addEventListener("submit", (event) => ask(event, event.target), { capture: true });
}
