"""Judges and plots the samples of a soak test. A sample has its minute, and its values by measure and process."""
from statistics import median

RSS, HEAP, DISK = 'resident memory (MiB)', 'live heap (MiB)', 'disk use (MiB)'
# The rise after the warm-up that counts as noise.
TOLERANCES = {RSS: 8, HEAP: 0.5, 'descriptors': 6, 'threads': 6, DISK: 8, 'files': 10, 'timers': 20, 'watches': 40}
# This process keeps the default settings of the garbage collector, which lets tens of MiB of garbage pile up before it runs.
DEFAULT_GC, GARBAGE_MIB = 'member 1', 32
WARM_UP = 1 / 3
STALL_MINUTES = 10
COLORS = ['#3b75af', '#e8a33d', '#888', '#c0392b', '#2e8b57', '#8e44ad', '#17becf']


def series(samples, measure):
    """Returns the pairs of a minute and a value, by process."""
    lines = {}
    for sample in samples:
        for process, value in sample['values'].get(measure, {}).items():
            lines.setdefault(process, []).append((sample['minute'], value))
    return lines


def thirds(points, minutes):
    """Returns the median of each third of the time after the warm-up; None if a third has no sample."""
    start, length = minutes * WARM_UP, minutes * (1 - WARM_UP) / 3
    parts = [[value for minute, value in points if 0 < minute - start - index * length <= length] for index in range(3)]
    return [median(part) for part in parts] if all(parts) else None


def grows(medians, tolerance):
    """Growth is steady if it exceeds the tolerance, and is more than a single step."""
    first, second, third = medians
    return third - first > tolerance and min(second - first, third - second) > tolerance / 4


def judge(samples):
    """Returns a Markdown table of the medians, and a sentence for each failure."""
    rows, failures = ['| measure | process | medians after the warm-up |', '|---|---|---|'], []
    for measure, tolerance in TOLERANCES.items():
        lines = series(samples, measure)
        if not lines:
            failures.append(f'There are no samples of {measure}.')
        for process, points in lines.items():
            medians = thirds(points, samples[-1]['minute'])
            if not medians:
                failures.append(f'{process}: too few samples of {measure}.')
                continue
            text = ', '.join(f'{round(value, 1):g}' for value in medians)
            rows.append(f'| {measure} | {process} | {text} |')
            if grows(medians, GARBAGE_MIB if (measure, process) == (RSS, DEFAULT_GC) else tolerance):
                failures.append(f'{process}: steady growth of {measure}: {text}.')
    failures += [f'No "{name}" succeeded for too long.' for name in samples[-1]['done'] if stalls(samples, name)]
    return '\n'.join(rows), failures


def stalls(samples, activity):
    """Whether an activity went too long without a success. A stuck process would otherwise pass the growth check."""
    limit = min(STALL_MINUTES, samples[-1]['minute'] / 2)
    reached = {}
    for sample in samples:
        since = reached.setdefault(sample['done'].get(activity, 0), sample['minute'])
        if sample['minute'] - since > limit:
            return True
    return False


def plot(samples, title):
    """Draws a panel for each measure, with a line for each process."""
    width, height, minutes = 410, 140, samples[-1]['minute']
    colors = dict(zip([*series(samples, RSS), 'cluster'], COLORS))
    parts = ['<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 1000 880" font-family="sans-serif" font-size="12">',
             '<rect width="100%" height="100%" fill="white"/>',
             f'<text x="16" y="26" font-size="16" font-weight="bold">{title}. The warm-up is shaded.</text>']
    for index, (process, color) in enumerate(colors.items()):
        parts.append(f'<rect x="{60 + 120 * index}" y="42" width="12" height="12" fill="{color}"/>')
        parts.append(f'<text x="{78 + 120 * index}" y="52">{process}</text>')
    for index, measure in enumerate(TOLERANCES):
        lines = series(samples, measure)
        step = max((value for points in lines.values() for _, value in points), default=0) // 4 + 1
        parts.append(f'<g transform="translate({60 + 490 * (index % 2)} {100 + 200 * (index // 2)})">')
        parts.append(f'<text y="-12" font-weight="bold">{measure}</text>')
        parts.append(f'<rect width="{width * WARM_UP:.0f}" height="{height}" fill="#f3f3f3"/>')
        for tick in range(5):
            y = height * (1 - tick / 4)
            parts.append(f'<path d="M0 {y}H{width}" stroke="#ddd"/><text x="-8" y="{y + 4}" text-anchor="end">{step * tick:g}</text>')
        for tick in range(4):
            parts.append(f'<text x="{width * tick // 3}" y="{height + 18}" text-anchor="middle">{minutes * tick / 3:.0f} min</text>')
        for process, points in lines.items():
            places = ' '.join(f'{width * minute / minutes:.0f},{height * (1 - value / step / 4):.0f}' for minute, value in points)
            parts.append(f'<polyline points="{places}" fill="none" stroke="{colors[process]}"/>')
        parts.append('</g>')
    return '\n'.join([*parts, '</svg>', ''])
