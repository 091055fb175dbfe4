"""steady_plot.py RESULTS IMAGE: draws latency against rate from the results of steady_load.py. The latest result of each work counts."""

import json
import math
import pathlib
import sys
from typing import Any

import matplotlib
from matplotlib.figure import Figure

SYSTEMS = {"proglog": ("ProgLog", "#0072b2"), "kafka": ("Kafka, without syncs", "#d55e00")}


def read(file: pathlib.Path) -> list[dict[str, Any]]:
    latest = {(result["system"], result["work"]): result for result in map(json.loads, file.read_text().splitlines())
              if result["plotted"] and result["system"] in SYSTEMS and "error" not in result}
    return sorted(latest.values(), key=lambda result: result["offered_mb_per_s"])


def draw(results: list[dict[str, Any]]) -> Figure:
    figure = Figure(figsize=(8, 3.4), layout="constrained")
    panels = figure.subplots(1, 2, sharex=True, sharey=True)
    for axes, (title, key) in zip(panels, {"Median": "median_ms", "p99": "p99_ms"}.items()):
        for number, (system, (label, colour)) in enumerate(SYSTEMS.items()):
            own = {result["offered_mb_per_s"]: result for result in results if result["system"] == system}
            axes.plot(list(own), [math.nan if result["did_not_keep_up"] else result["medians"][key] for result in own.values()],
                      "o-", color=colour, label=label)
            # At the top edge, for the latency of a growing backlog only tells how long the run was.
            if behind := [rate for rate, result in own.items() if result["did_not_keep_up"]]:
                axes.plot(behind, [0.97 - 0.04 * number] * len(behind), "x", color=colour, transform=axes.get_xaxis_transform(),
                          label="did not keep up")
        axes.set(title=title, xlabel="MB/s", yscale="log", xticks=sorted({round(result["offered_mb_per_s"]) for result in results}))
        axes.grid(alpha=0.3)
    low, high = panels[0].get_ylim()
    panels[0].set(ylabel="ms from scheduled to consumed", ylim=(min(low, 1), max(2 * high, 100)))
    panels[0].yaxis.set_major_formatter("{x:g}")
    figure.legend(*panels[0].get_legend_handles_labels(), loc="outside lower center", ncols=4, frameon=False)
    return figure


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    file = pathlib.Path(sys.argv[1])
    if not file.exists() or not (results := read(file)):
        sys.exit(f"{file} has nothing to plot: run 'make bench BENCH=steady'")
    # The same results give the same file.
    matplotlib.rcParams.update({"svg.hashsalt": "latency", "svg.fonttype": "none"})
    draw(results).savefig(sys.argv[2], metadata={"Date": None})


if __name__ == "__main__":
    main()
