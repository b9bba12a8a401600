"""Pictures of benchmark figures, drawn by gnuplot: throughput across the page, and below it the mean and the 99th
percentile of latency. gnuplot and not a Python library: one small package, and it does not matter which
of a machine's Python interpreters runs this."""

import os
import subprocess

COLOURS = ("#4477aa", "#ee6677", "#228833", "#ccbb44", "#66ccee", "#aa3377")
# Each with its left, right, bottom and top edge, as shares of the picture.
PANELS = (("throughput", "throughput, 1,000 ops/s", 1e-3, (0.06, 0.99, 0.58, 0.93)),
          ("mean", "mean latency, ms", 1e-3, (0.06, 0.49, 0.115, 0.40)),
          ("p99", "p99 latency, ms", 1e-3, (0.56, 0.99, 0.115, 0.40)))
HEAD = """set terminal pngcairo size 1800,960 font "DejaVu Sans,21" linewidth 2 background "#ffffff"
set output "{output}"
set border 3 linecolor "#555555"
set tics nomirror
set grid ytics linetype 1 linecolor "#dddddd"
set yrange [0:*]
set format y "%.10g"
set key at screen 0.99,0.995 right top horizontal maxrows 1 Left reverse samplen 1.5
set multiplot
"""
BARS = """set style data histograms
set style histogram clustered gap 1
set style fill solid noborder
set boxwidth 0.9
set xtics scale 0
"""


def series_name(template: str, value: str) -> str:
    """Names a series, with a noun in the singular after a 1."""
    return template.format(value.upper()).removesuffix("s" if value == "1" else "")


def quoted(text):
    """For gnuplot's double quotes."""
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


def data_block(number, xs, series, figures, scale):
    """A panel's numbers: a line for each x (a name of bars, else a number), a column for each series."""
    lines = [f"$panel{number} << EOD"]
    for x in xs:
        values = [figures.get((x, one)) for one in series]
        shown = [f"{value * scale:.6g}" if value is not None else "NaN" for value in values]
        lines.append(" ".join([x if x.isdecimal() else quoted(x.upper()), *shown]))
    return "\n".join([*lines, "EOD"])


def panel(number, plot, series, highest):
    """The commands for one panel, whose axis gets at most five labels up to `highest`."""
    _, title, _, (left, right, bottom, top) = PANELS[number]
    step = next(step for power in range(-3, 9) for digit in (1, 2, 5) if 4 * (step := digit * 10 ** power) >= highest)
    parts = []
    for index, one in enumerate(series):
        colour = COLOURS[index % len(COLOURS)]
        key = quoted(series_name(plot["series_text"], one))
        if plot["style"] == "bars":
            parts.append(f"$panel{number} using {index + 2}:xtic(1) title {key} linecolor rgb '{colour}'")
        else:
            parts.append(f"$panel{number} using 1:{index + 2} title {key} with linespoints linewidth 2 "
                         f"pointtype 7 pointsize 2 linecolor rgb '{colour}'")
    return (f"set lmargin at screen {left}; set rmargin at screen {right}\n"
            f"set bmargin at screen {bottom}; set tmargin at screen {top}\n"
            f"set label 1 {quoted(title)} at graph 0,1 offset 0,1.1 font 'DejaVu Sans Bold,21'\n"
            f"set ytics {step:g}\nset xlabel {quoted(plot['x_text'])} offset 0,0.5\n"
            f"plot {', '.join(parts)}\nunset key\n")


def script(plot, xs, series, results, output):
    """The whole gnuplot script. `results`: {(x, series): figures of logs.bench}."""
    series = [one for one in series if any(place[1] == one for place in results)]
    text = HEAD.format(output=output.replace('"', ""))
    blocks, panels = [], []
    for number, (name, _, scale, _) in enumerate(PANELS):
        figures = {place: result[name] for place, result in results.items()}
        blocks.append(data_block(number, xs, series, figures, scale))
        panels.append(panel(number, plot, series, max(figures.values()) * scale))
    if plot["style"] == "bars":
        text += BARS + f"set xrange [-0.6:{len(xs) - 0.4}]\n"
    else:
        text += f"set xtics ({', '.join(xs)})\nset xrange [0:{int(xs[-1]) + 1}]\n"
    return "\n".join(blocks) + "\n" + text + "".join(panels) + "unset multiplot\n"


def draw(plot, xs, series, results, output):
    """Draws to the file `output`. True: it is there."""
    os.makedirs(os.path.dirname(output), exist_ok=True)
    done = subprocess.run(["gnuplot"], input=script(plot, xs, series, results, output), text=True,
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=False)
    if done.returncode != 0 or not os.path.isfile(output):
        raise OSError(f"gnuplot failed: {(done.stderr.strip().splitlines() or ['it says no reason'])[-1]}")
    return True
