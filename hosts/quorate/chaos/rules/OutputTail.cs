namespace Quorate.Cli.Chaos;

/// <summary>
/// Keeps an instance's most recent output lines. Repetitive log lines are dropped, so that they do not evict a stack trace.
/// </summary>
internal sealed class OutputTail
{
    public const int LinesMax = 50;

    /// <summary>
    /// The maximum number of similar lines to keep. Lines are similar if they differ only in numbers, such as timestamps and ids.
    /// </summary>
    private const int SimilarLinesMax = 3;

    /// <summary>
    /// The maximum length of a stack trace, in lines. Longer traces are cut in the middle, because Java prints the error at the top and
    /// Python at the bottom.
    /// </summary>
    private const int IndentedLinesMax = 30;

    private readonly List<(string Text, int Pattern)> _lines = [];

    /// <summary>The lines, the oldest first.</summary>
    public List<string> Lines => _lines.ConvertAll(static line => Story.Abridge(line.Text));

    public void Add(string line)
    {
        var pattern = PatternOf(line);
        _lines.Add((line, pattern));
        if (_lines.Count(each => each.Pattern == pattern) > SimilarLinesMax)
            _lines.RemoveAt(_lines.FindIndex(each => each.Pattern == pattern));

        var firstIndented = _lines.FindLastIndex(static each => each.Text is not [' ' or '\t', ..]) + 1;
        if (_lines.Count - firstIndented > IndentedLinesMax)
        {
            var middle = firstIndented + IndentedLinesMax / 2;
            _lines.RemoveAt(middle);
            _lines[middle] = ("  ...", 0);
        }
        if (_lines.Count > LinesMax)
            _lines.RemoveAt(0);
    }

    /// <summary>
    /// Hashes the given line while ignoring hexadecimal digits, so that lines that differ only in timestamps or ids get the same hash.
    /// </summary>
    private static int PatternOf(string line)
    {
        var hash = 0;
        foreach (var letter in line)
            if (!char.IsAsciiHexDigit(letter))
                hash = unchecked(hash * 31 + letter);
        return hash;
    }
}

/// <summary>The last lines that an instance has printed in a run.</summary>
internal sealed record InstanceOutput(int Instance, List<string> Lines);
