"""Renders a report as a PDF: cmark-gfm turns its Markdown into HTML, and WeasyPrint lays that out by report.css."""

import os
import re

from lab.processes import execute

PROGRAMS = ("cmark-gfm", "weasyprint")
STYLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "report.css")
LIMIT_S = 300.0


def render(markdown: str) -> str:
    """Writes the PDF beside the Markdown file, and returns its path."""
    path = markdown.removesuffix(".md") + ".pdf"
    html = execute(["cmark-gfm", "--unsafe", "--smart", "--extension", "table", markdown]).succeeded()
    html = re.sub(r"(?<=\brf) (?=\d)|(?<=\d) (?=(?:ms|µs|s|KB|ops/s)\b)", "&nbsp;", html)   # a figure keeps its unit
    execute(["weasyprint", "--encoding", "utf-8", "--presentational-hints", "--stylesheet", STYLE,
             "--base-url", os.path.abspath(markdown), "-", path],
            stdin=f'<html lang="en">{html}', timeout=LIMIT_S).succeeded()
    return path
