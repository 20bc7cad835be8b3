"""Draws a figure of each second on a time line, with the steps of a benchmark marked."""

import math
from html import escape
from typing import NamedTuple

WIDTH, LEFT, TOP, HEIGHT, GAP = 960, 50, 30, 170, 95
LEAST, MOST = 0.1, 10_000  # the ends of the logarithmic axis


class Span(NamedTuple):
    name: str
    seconds: list[float]


def text(x: float, y: float, words: str, more: str = "") -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" {more}>{escape(words)}</text>'


def panel(title: str, spans: list[Span], top: float) -> list[str]:
    def y_of(value: float) -> float:
        share = math.log(min(max(value, LEAST), MOST) / LEAST) / math.log(MOST / LEAST)
        return top + HEIGHT * (1 - share)

    count = sum(len(span.seconds) for span in spans)
    step = (WIDTH - LEFT - 40) / max(1, count)
    out = [text(LEFT, top - 8, f"{title}; {count} s in all", 'font-weight="bold"')]
    for tick in (0.1, 1, 10, 100, 1000, 10_000):
        out.append(f'<path d="M{LEFT} {y_of(tick):.1f}H{WIDTH - 40}" stroke="#ddd"/>')
        out.append(text(LEFT - 5, y_of(tick) + 4, f"{tick:,}", 'text-anchor="end"'))
    x = float(LEFT)
    for span in spans:
        points = " ".join(f"{x + (i + 0.5) * step:.1f},{y_of(value):.1f}"
                          for i, value in enumerate(span.seconds))
        out.append(f'<path d="M{x:.1f} {top}v{HEIGHT + 8}" stroke="gray"/>')
        out.append(f'<polyline points="{points}" fill="none" stroke="#1565c0"/>')
        below = top + HEIGHT + 14
        out.append(text(x, below, span.name, f'transform="rotate(50 {x:.1f} {below})"'))
        x += len(span.seconds) * step
    return out


def svg_of(unit: str, lines: dict[str, list[Span]]) -> str:
    """Returns a picture with one panel for each of `lines`."""
    out = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" '
           f'height="{len(lines) * (HEIGHT + GAP)}" font-family="sans-serif" font-size="12">',
           '<rect width="100%" height="100%" fill="white"/>']
    for i, (name, spans) in enumerate(lines.items()):
        out += panel(f"{name}: {unit}", spans, TOP + i * (HEIGHT + GAP))
    return "\n".join([*out, "</svg>\n"])
