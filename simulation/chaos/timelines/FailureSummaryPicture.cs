using Quorate.Simulation.Programs;
using static System.Net.WebUtility;

namespace Quorate.Simulation.Timelines;

/// <summary>The SVG timeline of a failure. Time runs to the right. Leases are bars, actions are marks, and faults are shaded.</summary>
internal sealed class FailureSummaryPicture
{
    private const int Width = 1000, Left = 130, Top = 28, BarHeight = 22, LaneSpace = 66, NumberWidth = 22, RowsMax = 4;

    private readonly StringBuilder _svg = new();
    private readonly FailureSummary _summary;
    private readonly Timeline _timeline;
    private readonly List<string> _lanes, _paths;
    private readonly List<ProgramLease> _leases;
    private readonly TrueTime _to;

    public FailureSummaryPicture(FailureSummary summary)
    {
        (_summary, _timeline) = (summary, summary.Timeline);
        var span = summary.Moment - summary.Events[0].At;
        // If the first event, usually the start of a lease, was long before the others, begin the time axis at the second event, so that
        // the others are not squeezed together.
        if (summary.Events is [_, var second, ..] && second.At < summary.Moment && span > 2 * (summary.Moment - second.At))
            span = summary.Moment - second.At;
        var margin = span / 10 + TimeSpan.FromMilliseconds(5);
        (From, _to) = (summary.Moment + -(span + margin), summary.Moment + margin);
        // Draw leases only for the locks that the summary mentions, because an application may hold hundreds of others.
        var toldPaths = _timeline.Leases.Where(lease => _timeline.Describe(lease).Any(summary.Events.Contains))
            .Select(static lease => lease.Path).ToHashSet();
        _leases = [.. _timeline.Leases.Where(lease => toldPaths.Contains(lease.Path) && Overlaps(lease.Begun, lease.End.At))];
        _paths = [.. _leases.Select(static lease => lease.Path).Distinct()];
        _lanes =
        [
            .. summary.Events.Select(static told => told.Lane).Where(static lane => lane.Length > 0)
                .Union(_leases.Select(static lease => lease.Who))
                .OrderBy(lane => _timeline.Resources.Any(resource => resource.Name == lane))
                .ThenBy(static lane => lane, StringComparer.Ordinal),
        ];
    }

    /// <summary>The time at the left edge.</summary>
    public TrueTime From { get; }

    private int LaneHeight => LaneSpace + BarHeight * Math.Clamp(_paths.Count, 1, RowsMax);

    private int Height => Top + LaneHeight * _lanes.Count;

    public string Draw()
    {
        Add($"<svg viewBox='0 0 {Width} {Height}' role='img' aria-label='Timeline of the listed events'>");
        DrawAxes();
        DrawFaults();
        DrawLeases();
        DrawActs();
        DrawLog();
        Add($"<path class='moment' d='M{X(_summary.Moment)} {Top}V{Height}'/>");
        DrawNumbers();
        return _svg.Append("</svg>").ToString();
    }

    private void DrawAxes()
    {
        var least = (_to - From).Ticks / 10;
        var power = (long)Math.Pow(10, Math.Floor(Math.Log10(least)));
        var step = power * (least <= 2 * power ? 2 : least <= 5 * power ? 5 : 10);
        for (var tick = Math.Max(0, (From.Ticks + step - 1) / step) * step; tick < _to.Ticks - step / 3; tick += step)
        {
            Add($"<path class='grid' d='M{X(new(tick))} {Top}V{Height}'/>");
            Add($"<text class='time' x='{X(new(tick))}' y='{Top - 10}'>{new TimeSpan(tick).TotalSeconds:0.###} s</text>");
        }
        foreach (var lane in _lanes)
        {
            Add($"<path class='grid' d='M0 {Y(lane)}H{Width}'/>");
            Add($"<text class='lane' x='0' y='{Y(lane) + LaneHeight / 2}'>{HtmlEncode(lane)}</text>");
        }
    }

    private void DrawFaults()
    {
        foreach (var fault in _timeline.Faults.Where(fault => Overlaps(fault.Begun, fault.Ended)))
            foreach (var lane in _timeline.LanesOf(fault).Intersect(_lanes))
                DrawBar("fault", fault.Begun, fault.Ended, Y(lane), LaneHeight, _timeline.Describe(fault).Text);
    }

    private void DrawLeases()
    {
        foreach (var lease in _leases)
            DrawBar(
                "lease", lease.Begun, lease.End.At, Y(lease.Who) + BarHeight * (1 + _paths.IndexOf(lease.Path) % RowsMax), BarHeight - 1,
                $"{_timeline.NameOf(lease.Token)}, {lease.Kind} {lease.Path}");
    }

    /// <summary>Draws a labelled bar as a nested svg element, so that a label longer than the bar is clipped.</summary>
    private void DrawBar(string kind, TrueTime from, TrueTime to, int y, int height, string label)
    {
        var width = Math.Max(2, X(TrueTime.Earlier(to, _summary.Moment)) - X(from));
        Add($"<svg class='{kind}' x='{X(from)}' y='{y}' width='{width}' height='{height}'><title>{HtmlEncode(label)}</title>");
        Add($"<rect width='100%' height='100%' rx='3'/><text x='6' y='15'>{HtmlEncode(label)}</text></svg>");
    }

    private void DrawActs()
    {
        var resources = _timeline.Acts.Where(act => _timeline.Describe(act).Any(_summary.Events.Contains))
            .Select(static act => act.Resource).ToHashSet();
        foreach (var act in _timeline.Acts.Where(act => resources.Contains(act.Resource) && Overlaps(act.Sent, act.Arrived)))
        {
            var marks = _timeline.Describe(act).Where(told => Overlaps(told.At, told.At) && _lanes.Contains(told.Lane)).ToList();
            var kind = marks.Exists(told => told.At == _summary.Moment && _summary.Events.Contains(told)) ? "act stale"
                : act.IsAccepted ? "act" : "act refused";
            if (marks is [var sent, var arrived] && _summary.Events.Contains(arrived))
                Add($"<path class='{kind}' d='M{X(sent.At)} {MarkY(sent.Lane)}L{X(arrived.At)} {MarkY(arrived.Lane)}'/>");
            foreach (var (at, lane, text) in marks)
                Add($"<path class='{kind}' d='M{X(at)} {MarkY(lane) - 6}l5 6l-5 6l-5 -6z'><title>{HtmlEncode(text)}</title></path>");
        }
    }

    private void DrawLog()
    {
        foreach (var line in _timeline.Log.Where(line => Overlaps(line.At, line.At) && _lanes.Contains(line.Who)))
        {
            var kind = line.IsWarning ? "log warning" : "log";
            Add($"<circle class='{kind}' cx='{X(line.At)}' cy='{MarkY(line.Who)}' r='3'><title>{HtmlEncode(line.Text)}</title></circle>");
        }
    }

    private void DrawNumbers()
    {
        foreach (var lane in _lanes)
        {
            var (x, y) = (0.0, Y(lane) + LaneHeight - 14);
            foreach (var (index, told) in _summary.Events.Index().Where(told => told.Item.Lane == lane))
            {
                x = Math.Max(X(told.At), x + NumberWidth);
                Add($"<g class='number'><circle cx='{x}' cy='{y}' r='10'/><text x='{x}' y='{y + 4}'>{index + 1}</text></g>");
            }
        }
    }

    private bool Overlaps(TrueTime from, TrueTime to) => from <= _summary.Moment && to >= From;

    private double X(TrueTime at) => Math.Round(Left + (Width - Left) * Math.Max(0, (at - From) / (_to - From)), 1);

    private int Y(string lane) => Top + LaneHeight * _lanes.IndexOf(lane);

    private int MarkY(string lane) => Y(lane) + LaneHeight - 35;

    private void Add(FormattableString element) => _svg.Append(element.ToString(CultureInfo.InvariantCulture)).Append('\n');
}
