// Keeps pushes within the server's limits.

const FORM_BYTES_MAX = 1 << 20;
const FRAME_BYTES_MAX = FORM_BYTES_MAX + (64 << 10);
// More files than the server lists for one upload.
const CHOSEN_FILES_MAX = 100;

// A frame above the limit closes the socket. The client would reconnect, and send the same form again.
function encodeWithinLimits(encode, message, send) {
  const isForm = message.event === "event" && message.payload.type === "form";
  const payload = isForm ? limitForm(message.payload) : message.payload;
  encode({ ...message, payload }, (frame) => {
    if (fits(frame)) return send(frame);
    console.error(`the push "${message.event}" was refused: it exceeds ${FRAME_BYTES_MAX} bytes`);
    // The server refuses an event without a name, and its reply unlocks the element.
    encode({ ...message, payload: { type: "hook", event: "", value: {} } }, send);
  });
}

function fits(frame) {
  // One unit of a string has at most three bytes in UTF-8.
  return frame.length * 3 <= FRAME_BYTES_MAX || new Blob([frame]).size <= FRAME_BYTES_MAX;
}

function limitForm(payload) {
  const uploads = {};
  for (const [name, files] of Object.entries(payload.uploads ?? {})) {
    uploads[name] = files.slice(0, CHOSEN_FILES_MAX);
  }
  return { ...payload, value: withoutLargestFields(payload.value), uploads };
}

// Replaces the largest fields by `_too_large=NAME` until the form fits. The form is URL-encoded ASCII.
function withoutLargestFields(form) {
  if (form.length <= FORM_BYTES_MAX) return form;
  const pairs = form.split("&");
  const nameOf = (pair) => pair.split("=", 1)[0];
  const sizes = new Map();
  for (const pair of pairs) {
    sizes.set(nameOf(pair), (sizes.get(nameOf(pair)) ?? 0) + pair.length + 1);
  }
  const marks = new Map();
  let bytes = form.length;
  for (const [name, size] of [...sizes].sort((a, b) => b[1] - a[1])) {
    if (bytes <= FORM_BYTES_MAX) break;
    marks.set(name, `_too_large=${name}`);
    bytes += marks.get(name).length + 1 - size;
  }
  return [...pairs.filter((pair) => !marks.has(nameOf(pair))), ...marks.values()].join("&");
}
