"""Turns measurements into a table in Markdown and a chart in SVG. The first name is Quorate's, and the others are its rivals'."""
import math
from dataclasses import dataclass, field
from statistics import median

FLOOR = 'floor'


@dataclass
class Row:
    label: str
    unit: str = ''  # Rows with a unit are costs, so less is better. The others are rates.
    values: dict = field(default_factory=dict)  # by the name of the server, one value for each round
    settings: dict = field(default_factory=dict)  # by the name of the server, a setting that it got for this row alone

    def printed(self, name):
        """Returns the median of a server, as the table has it."""
        return rounded(median(self.values[name]), 3)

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
        return f'{row.printed(name)} {row.unit}'.strip() + setting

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


def chart(names, rows):
    """Draws a bar from 1 to each ratio of the table on a logarithmic axis, and a line from the worst round to the best."""
    ours, *rivals = (name for name in names if name != FLOOR)
    rows = [row for row in rows if any(row.quotient(ours, rival) for rival in rivals)]
    width, left, right, top, bar, gap = 1000, 530, 950, 64, 14, 12
    colors = ['#3b75af', '#e8a33d', '#888']
    pitch = bar * len(rivals) + gap
    bottom = top + pitch * len(rows)
    exponents = [math.log2(ratio) for row in rows for rival in rivals for ratio in row.advantages(ours, rival)]
    low, high = math.floor(min([0, *exponents])), math.ceil(max([1, *exponents]))

    def x(ratio):
        return round(left + (right - left) * (math.log2(ratio) - low) / (high - low), 1)

    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {bottom + 30}" font-family="sans-serif" font-size="12">',
        '<rect width="100%" height="100%" fill="white"/>',
        f'<text x="16" y="26" font-size="16" font-weight="bold">How many times better is {ours}?</text>',
        '<text x="16" y="46" fill="#555">Ratios, with the worst and the best round. Below 1, the other server is better.</text>']
    for ratio in (2 ** exponent for exponent in range(low, high + 1)):
        parts.append(f'<path d="M{x(ratio)} {top}V{bottom}" stroke="{"#333" if ratio == 1 else "#ddd"}"/>')
        parts.append(f'<text x="{x(ratio)}" y="{bottom + 18}" text-anchor="middle" fill="#555">{ratio:g}</text>')
    for index, rival in enumerate(rivals):
        parts.append(f'<rect x="{490 + 170 * index}" y="16" width="12" height="12" fill="{colors[index]}"/>')
        parts.append(f'<text x="{508 + 170 * index}" y="26">than {rival}</text>')
    for line, row in enumerate(rows):
        parts.append(f'<text x="{left - 12}" y="{top + pitch * (line + 0.5) + 4}" text-anchor="end">{row.label}</text>')
        for index, rival in enumerate(rivals):
            if quotient := row.quotient(ours, rival):
                ratios = row.advantages(ours, rival)
                y = top + pitch * line + gap / 2 + bar * (index + 0.5)
                parts.append(f'<path d="M{x(1)} {y}H{x(quotient)}" stroke="{colors[index]}" stroke-width="{bar - 2}"/>')
                parts.append(f'<path d="M{x(min(ratios))} {y}H{x(max(ratios))}" stroke="black"/>')
                parts.append(f'<text x="{x(max(1, *ratios)) + 6:.1f}" y="{y + 4}">{rounded(quotient, 2)}</text>')
    return '\n'.join([*parts, '</svg>', ''])


def timeline(title, lines):
    """Draws a line for each name through its points of seconds and a count."""
    left, right, top, bottom = 70, 770, 70, 330
    colors = ['#3b75af', '#e8a33d', '#888']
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
        parts.append(f'<polyline points="{places}" fill="none" stroke="{colors[index]}" stroke-width="2"/>')
        parts.append(f'<rect x="{left + 200 * index}" y="40" width="12" height="12" fill="{colors[index]}"/>')
        parts.append(f'<text x="{left + 18 + 200 * index}" y="50">{name}</text>')
    return '\n'.join([*parts, '</svg>', ''])
