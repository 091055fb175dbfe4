// The page of the periods that the archive can restore.

import { shown, watch } from "./api.js";
import { badge, empty, h, notice, section, stats } from "./dom.js";
import * as format from "./format.js";
import { table } from "./table.js";

function leaderStatus({ cluster, denial, restorableUntil, archiveProblem, remoteBytes, borrowedBytes, localBytes }) {
  if (denial) return empty("The state of backups is for administrators", format.sentence(denial));
  if (!cluster?.members.some((member) => member.state === "leader")) return notice("bad", "The state of backups is unknown, because no leader answers.");
  if (!restorableUntil && !archiveProblem) {
    return empty("No backup", "The leader has no archive, or has not finished its first upload. ", h("code", null, "logd --archive-url s3://BUCKET/FOLDER"), " sets one.");
  }
  const until = restorableUntil && restorableUntil * 1000;
  return [
    archiveProblem && notice("bad", h("strong", null, "Uploads fail: "), archiveProblem),
    stats(
      ["Uploads", archiveProblem ? badge("Failing", "bad") : badge("Working", "good")],
      ["Restorable until", format.time(until), format.zone],
      ["Age of the backup", format.age(until)]),
    remoteBytes > 0 && stats(
      ["Records in object storage", format.size(remoteBytes)],
      ["Borrowed from another cluster", format.size(borrowedBytes)],
      ["On the leader's disk", format.size(localBytes)]),
  ];
}

export function backupsView({ known, signal }) {
  const archive = watch("backups", { signal });
  const moment = (text) => format.time(Date.parse(text));
  const periods = table("Periods", [
    { title: `From (${format.zone})`, value: (period) => period.from, cell: moment },
    { title: "To", value: (period) => period.to, cell: moment },
    { title: "Cluster", isMinor: true, value: (period) => period.cluster, cell: (id) => h("code", null, id) },
    { title: "Stored", isNumber: true, value: (period) => period.storedBytes, cell: format.size },
  ], (period) => `${period.cluster} ${period.from}`);
  const listing = ({ url, periods: all }) => {
    if (!url) return h("p", { class: "faint" }, "To list them, start the console with ", h("code", null, "--archive-url s3://BUCKET/FOLDER"), ".");
    if (all.length === 0) return notice("warn", `${url} has no complete backup: give the URL that the servers have.`);
    return [periods(all), h("p", { class: "faint" }, "Only a restore shows that a backup works: ", h("code", null, `logctl backup verify ${url}`))];
  };
  return { title: "Backups", render: () => [shown(known.state, leaderStatus), section("Periods that can be restored", shown(archive, listing))] };
}
