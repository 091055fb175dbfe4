// Parts of several forms.

import { field, h, input, notice, openDialog, select, submitting } from "./dom.js";
import * as format from "./format.js";

const mostPartitionChoices = 256; // with more, the number is typed

/** The fields `from`, and `offset` or `time`, as `locate` takes them. */
export function positionFields(label, choices, wanted, onChange) {
  const from = wanted.from ?? choices[0][0];
  const time = Date.parse(wanted.time);
  return [
    field(label, select("from", choices, from, { onchange: ({ target }) => onChange(target.value) })),
    from === "offset" && field("Offset", input("offset", { type: "number", min: 0, required: true, value: wanted.offset })),
    from === "time" && field(`Time (${format.zone})`,
      input("time", { type: "datetime-local", step: 1, required: true, value: Number.isNaN(time) ? null : format.time(time) })),
  ];
}

export function partitionField(count, chosen, any) {
  if (!(count <= mostPartitionChoices)) return field("Partition", input("partition", { type: "number", min: 0, placeholder: any, value: chosen }));
  return field("Partition", select("partition", [["", any], ...Array.from({ length: count }, (_, index) => [index, String(index)])], chosen));
}

/**
 * A dialog with a form. `fields()` and `moreButtons()` are called at each drawing.
 * @returns `draw()`, and `perform(action)`, which shows what the action returns or throws, and takes no second one meanwhile.
 */
export function formDialog(title, { fields, label, submit, oninput, moreButtons, onClose }) {
  let [isBusy, error, outcome] = [false];
  async function perform(action) {
    if (isBusy) return;
    [isBusy, error, outcome] = [true];
    draw();
    outcome = await action().catch((failure) => void (error = failure));
    isBusy = false;
    draw();
  }
  const { draw } = openDialog(title, () =>
    h("form", { class: "stack", onsubmit: submitting((values) => perform(() => submit(values))), oninput },
      fields(),
      error && notice("bad", format.sentence(error.message)),
      h("div", { role: "status", "data-key": "outcome" }, [outcome].flat().map((node) => node?.cloneNode(true))),
      h("footer", null, h("button", { class: moreButtons?.() ? null : "primary", "aria-disabled": String(isBusy) }, label), moreButtons?.())), { onClose });
  return { draw, perform };
}
