// Every change goes through this dialog, which asks first and reports the result.
import { h, render } from "./dom.js";
import { refresh } from "./live.js";
import { button, form, note, prose } from "./widgets.js";

const dialog = document.querySelector("dialog");
let noticeTimer;

function announce(text) {
  const notice = document.getElementById("notice");
  notice.textContent = text;
  clearTimeout(noticeTimer);
  noticeTimer = setTimeout(() => notice.replaceChildren(), 6000);
}

// `run(values of the fields, {signal, progress})` makes the change. `done` is the message after its
// success, and `failed` begins the one after its failure. The user can interrupt a change that `isLong`.
export function ask({ title, text, fields, verb, isDestructive, isLong, run, done, failed = "Nothing was changed" }) {
  function draw({ running, step, error }) {
    const isBusy = Boolean(running);
    dialog.oncancel = () => !isBusy;
    const outcome = error?.isUnknown ? "The outcome is unknown" : failed;
    render(dialog, [form(isBusy ? () => {} : submit,
      h("h2", { id: "dialog-title" }, title), text && h("p", prose(text)), h("div.fields", fields), note("busy", step),
      h("div", { role: "alert" }, error && note("bad", `${outcome}: ${error.message}`)),
      h("div.actions",
        isBusy && isLong ? button("Interrupt", () => running.abort()) : button("Cancel", () => dialog.close(), { disabled: isBusy }),
        h("button", { class: isDestructive ? "danger" : "primary", "aria-busy": String(isBusy) }, verb)))]);
    if (!dialog.open) dialog.showModal();
  }
  // A command may succeed with remarks, which stay until the user has read them.
  function finish(notes) {
    announce(done);
    if (!notes) return dialog.close();
    dialog.oncancel = null;
    render(dialog, [h("h2", { id: "dialog-title" }, done), note("idle", notes),
      h("div.actions", button("Close", () => dialog.close(), { updated: (element) => element.focus() }))]);
  }
  async function submit(values) {
    const running = new AbortController();
    const askBeforeLeaving = (event) => isLong && event.preventDefault();
    addEventListener("beforeunload", askBeforeLeaving);
    draw({ running });
    try {
      const result = await run(values, { signal: running.signal, progress: (step) => draw({ running, step }) });
      finish(result?.notes);
    } catch (error) {
      draw({ error });
    }
    removeEventListener("beforeunload", askBeforeLeaving);
    refresh();
  }
  dialog.replaceChildren();
  draw({});
}
