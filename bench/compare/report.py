"""Turns measurements into a table in Markdown and a chart in SVG. The first name is Quorate's, and the others are its rivals'."""
import math
import re
from dataclasses import dataclass, field
from statistics import median

FLOOR, BASELINE = 'floor', 'baseline'
COLORS = ['#3b75af', '#e8a33d', '#888']


@dataclass
class Row:
    label: str
    unit: str = ''  # Rows with a unit are costs, so less is better. The others are rates.
    values: dict = field(default_factory=dict)  # by the name of the server, one value for each round
    settings: dict = field(default_factory=dict)  # by the name of the server, a setting that it got for this row alone
    shows_range: bool = False  # whether the lowest and the highest round follow each median

    def printed(self, name):
        """Returns the median of a server, as the table has it."""
        value = median(self.values[name])
        return f'{value:,}' if isinstance(value, int) else rounded(value, 3)

    def quotient(self, ours, rival):
        """Returns how many times better our server is by the printed values, so that a reader can check it. None if one is missing."""
        if ours not in self.values or rival not in self.values:
            return None
        mine, theirs = (float(self.printed(name).replace(',', '')) for name in (ours, rival))
        if not mine or not theirs:
            return None
        return theirs / mine if self.unit else mine / theirs

    def advantages(self, ours, rival):
        """Returns how many times better our server was in each round. Empty if one of the two was not measured."""
        pairs = zip(self.values.get(ours, []), self.values.get(rival, []))
        return [theirs / mine if self.unit else mine / theirs for mine, theirs in pairs if mine and theirs]


def rounded(number, digits):
    if number == 0:
        return '0'
    decimals = digits - 1 - math.floor(math.log10(number))
    return f'{round(number, decimals):,.{max(decimals, 0)}f}'


def table(title, names, rows):
    ours, *rivals = names

    def value(row, name):
        if name not in row.values:
            return '–'
        setting = f' with `{row.settings[name]}`' if name in row.settings else ''
        rounds = row.values[name]
        spread = f' ({rounded(min(rounds), 3)}–{rounded(max(rounds), 3)})' if row.shows_range and len(rounds) > 1 else ''
        return f'{row.printed(name)} {row.unit}'.strip() + spread + setting

    def advantage(row, rival):
        if not (quotient := row.quotient(ours, rival)):
            return '–'
        ratios = row.advantages(ours, rival)
        if rival == FLOOR and row.unit:  # This column always has our value divided by the floor's.
            quotient, ratios = 1 / quotient, [1 / ratio for ratio in ratios]
        digits = 3 if rival == FLOOR else 2
        spread = f' ({rounded(min(ratios), digits)}–{rounded(max(ratios), digits)})' if len(ratios) > 1 else ''
        return f'**{rounded(quotient, digits)}**{spread}'

    lines = [[title, ours, *(cell for rival in rivals for cell in (rival, 'times the floor' if rival == FLOOR else 'times better'))]]
    lines += [[row.label, value(row, ours), *(cell(row, rival) for rival in rivals for cell in (value, advantage))] for row in rows]
    header, *body = (f'| {" | ".join(line)} |' for line in lines)
    return '\n'.join([header, '|---|' + '---:|' * (len(lines[0]) - 1), *body])


def cells_of(line):
    return [cell.strip() for cell in line.strip().strip('|').split('|')]


def columns_of(header):
    """Returns a key for each column after the labels: the name of a server, or a pair of that name and the heading of its ratio."""
    _, *headings = cells_of(header)
    return [(headings[index - 1], heading) if heading.startswith('times ') else heading for index, heading in enumerate(headings)]


def is_header(line):
    return line.startswith('|') and any(cell.startswith('times ') for cell in cells_of(line))


def read_rows(markdown):
    """Returns the cells of all tables of results in a text, by label and column."""
    rows, columns = {}, None
    for line in markdown.splitlines():
        if is_header(line):
            columns = columns_of(line)
        elif not line.startswith('|'):
            columns = None
        elif columns and not line.startswith('|---'):
            label, *cells = cells_of(line)
            rows[label] = dict(zip(columns, cells))
    return rows


def merge(markdown, rows):
    """Replaces the rows with the same labels in the tables of a text. The tables keep their columns."""
    lines, columns = [], None
    for line in markdown.splitlines():
        if is_header(line):
            columns = columns_of(line)
        elif not line.startswith('|'):
            columns = None
        elif columns and (label := cells_of(line)[0]) in rows:
            line = f'| {label} | {" | ".join(rows[label].get(column, "–") for column in columns)} |'
        lines.append(line)
    return '\n'.join([*lines, ''])


def ratios_of(cells):
    """Returns the numbers under "times better" by rival: the quotient, and the worst and the best round if there were several."""
    numbers = {column[0]: [float(number) for number in re.findall(r'[\d.]+', cell.replace(',', ''))]
               for column, cell in cells.items() if column[1:] == ('times better',)}
    return {rival: ratios for rival, ratios in numbers.items() if ratios}


def chart(rows):
    """Draws a bar from 1 to each ratio of a table on a logarithmic axis, and a line from the worst round to the best."""
    rows = {label: ratios for label, cells in rows.items() if (ratios := ratios_of(cells))}
    rivals = list(dict.fromkeys(rival for row in rows.values() for rival in row))
    width, left, right, top, bar, gap = 1000, 530, 950, 64, 14, 12
    pitch = bar * len(rivals) + gap
    bottom = top + pitch * len(rows)
    exponents = [math.log2(ratio) for row in rows.values() for ratios in row.values() for ratio in ratios]
    low, high = math.floor(min([0, *exponents])), math.ceil(max([1, *exponents]))

    def x(ratio):
        return round(left + (right - left) * (math.log2(ratio) - low) / (high - low), 1)

    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {bottom + 30}" font-family="sans-serif" font-size="12">',
        '<rect width="100%" height="100%" fill="white"/>',
        '<text x="16" y="26" font-size="16" font-weight="bold">How many times better is Quorate?</text>',
        '<text x="16" y="46" fill="#555">Ratios, with the worst and the best round. Below 1, the other server is better.</text>']
    for ratio in (2 ** exponent for exponent in range(low, high + 1)):
        parts.append(f'<path d="M{x(ratio)} {top}V{bottom}" stroke="{"#333" if ratio == 1 else "#ddd"}"/>')
        tick = f'{ratio}' if ratio >= 1 else f'1/{round(1 / ratio)}'
        parts.append(f'<text x="{x(ratio)}" y="{bottom + 18}" text-anchor="middle" fill="#555">{tick}</text>')
    for index, rival in enumerate(rivals):
        parts.append(f'<rect x="{490 + 170 * index}" y="16" width="12" height="12" fill="{COLORS[index]}"/>')
        parts.append(f'<text x="{508 + 170 * index}" y="26">than {rival}</text>')
    for line, (label, row) in enumerate(rows.items()):
        parts.append(f'<text x="{left - 12}" y="{top + pitch * (line + 0.5) + 4}" text-anchor="end">{label}</text>')
        for index, rival in enumerate(rivals):
            if ratios := row.get(rival):
                quotient = ratios[0]
                y = top + pitch * line + gap / 2 + bar * (index + 0.5)
                parts.append(f'<path d="M{x(1)} {y}H{x(quotient)}" stroke="{COLORS[index]}" stroke-width="{bar - 2}"/>')
                parts.append(f'<path d="M{x(min(ratios))} {y}H{x(max(ratios))}" stroke="black"/>')
                parts.append(f'<text x="{x(max(1, *ratios)) + 6:.1f}" y="{y + 4}">{rounded(quotient, 2)}</text>')
    return '\n'.join([*parts, '</svg>', ''])


def timeline(title, lines):
    """Draws a line for each name through its points of seconds and a count."""
    left, right, top, bottom = 70, 770, 70, 330
    seconds_max = 5 * math.ceil(max(points[-1][0] for points in lines.values()) / 5)
    count_max = max(1, *(count for points in lines.values() for _, count in points))
    parts = [
        '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 800 360" font-family="sans-serif" font-size="12">',
        '<rect width="100%" height="100%" fill="white"/>',
        f'<text x="16" y="26" font-size="16" font-weight="bold">{title}</text>']
    for fifth in range(6):
        x, y = left + (right - left) * fifth / 5, bottom - (bottom - top) * fifth / 5
        parts.append(f'<path d="M{left} {y}H{right}" stroke="#ddd"/>')
        parts.append(f'<text x="{left - 8}" y="{y + 4}" text-anchor="end" fill="#555">{count_max * fifth / 5:,.0f}</text>')
        parts.append(f'<text x="{x}" y="{bottom + 18}" text-anchor="middle" fill="#555">{seconds_max * fifth // 5} s</text>')
    for index, (name, points) in enumerate(lines.items()):
        places = ' '.join(f'{left + (right - left) * seconds / seconds_max:.0f},{bottom - (bottom - top) * count / count_max:.0f}'
                          for seconds, count in points)
        parts.append(f'<polyline points="{places}" fill="none" stroke="{COLORS[index]}" stroke-width="2"/>')
        parts.append(f'<rect x="{left + 200 * index}" y="40" width="12" height="12" fill="{COLORS[index]}"/>')
        parts.append(f'<text x="{left + 18 + 200 * index}" y="50">{name}</text>')
    return '\n'.join([*parts, '</svg>', ''])


@dataclass
class Trace:
    """The latencies of a server over time. Times are seconds since the start, and latencies are milliseconds."""
    medians: list  # pairs of a time and a latency
    highest: list
    snapshot: tuple  # the times of its start and its end


def latency_plot(panels, seconds):
    """Draws a panel for each title, with the traces of the servers by name on a logarithmic axis."""
    left, right, first_top, height, pitch = 80, 970, 104, 230, 330
    latencies = [ms for traces in panels.values() for trace in traces.values() for _, ms in trace.medians + trace.highest]
    low, high = math.floor(math.log10(min(latencies))), math.floor(math.log10(max(latencies))) + 1

    def x(time):
        return round(left + (right - left) * min(time, seconds) / seconds)

    def y(top, ms):
        return round(top + height * (high - math.log10(ms)) / (high - low))

    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 1000 {70 + pitch * len(panels)}" font-family="sans-serif" font-size="12">',
        '<rect width="100%" height="100%" fill="white"/>',
        '<text x="16" y="26" font-size="16" font-weight="bold">Latency at a fixed rate</text>',
        '<text x="16" y="46" fill="#555">The highest latency (solid) and the median of reads (dashed) in each quarter of a second. '
        'A bar shows the snapshot of the leader.</text>']
    for index, name in enumerate(dict.fromkeys(name for traces in panels.values() for name in traces)):
        parts.append(f'<rect x="{690 + 120 * index}" y="16" width="12" height="12" fill="{COLORS[index]}"/>')
        parts.append(f'<text x="{708 + 120 * index}" y="26">{name}</text>')
    for panel, (title, traces) in enumerate(panels.items()):
        top = first_top + pitch * panel
        parts.append(f'<text x="{left}" y="{top - 14}" font-weight="bold">{title}</text>')
        for ms in (10 ** exponent for exponent in range(low, high + 1)):
            parts.append(f'<path d="M{left} {y(top, ms)}H{right}" stroke="#ddd"/>')
            parts.append(f'<text x="{left - 8}" y="{y(top, ms) + 4}" text-anchor="end" fill="#555">{ms:,g} ms</text>')
        for time in (seconds * fifth / 5 for fifth in range(6)):
            parts.append(f'<text x="{x(time)}" y="{top + height + 42}" text-anchor="middle" fill="#555">{time:g} s</text>')
        for index, trace in enumerate(traces.values()):
            for points, style in ((trace.highest, 'stroke-width="1.5"'), (trace.medians, 'stroke-dasharray="4 2"')):
                places = ' '.join(f'{x(time)},{y(top, ms)}' for time, ms in points)
                parts.append(f'<polyline points="{places}" fill="none" stroke="{COLORS[index]}" {style}/>')
            begin, end = trace.snapshot
            parts.append(f'<path d="M{x(begin)} {top + height + 10 + 9 * index}H{x(end)}" stroke="{COLORS[index]}" stroke-width="6"/>')
    return '\n'.join([*parts, '</svg>', ''])
