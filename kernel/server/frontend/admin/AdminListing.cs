namespace Quorate.Kernel.Frontend;

/// <summary>Collects the output of an <see cref="IAdminView"/> listing, sorts it, and optionally groups it.</summary>
/// <remarks>
/// Four-letter words that list things are meant for small servers and occasional use. So the list is limited in lines and in bytes, and its
/// last line says how many lines were left out.
/// </remarks>
internal sealed class AdminListing(ClockReading now, Limits limits, ConnectionForm form = ConnectionForm.Full) : IAdminListing
{
    /// <summary>
    /// One output line. Lines are grouped by <c>Group</c>, a session id or an expiry time in seconds, and sorted by <c>Number</c> within a
    /// group.
    /// </summary>
    private readonly record struct Item(long Group, ulong Number, Slice Line);

    private readonly Arena _lines = new();
    private readonly List<Item> _items = [];
    private int _leftOut;
    private long _hiddenBytes;

    /// <summary>Decides whether the client that requested the listing may see a path. Paths that it may not see are omitted.</summary>
    public Predicate<ReadOnlySpan<byte>>? MaySee { get; init; }

    /// <inheritdoc/>
    public bool IsFull => _items.Count + _leftOut >= limits.ListingLines || _lines.Length + _hiddenBytes > limits.ListingBytes;

    /// <inheritdoc/>
    public void Connection(in ConnectionView connection)
    {
        var deadline = connection.Deadline;
        // Only the leader tracks session expiry times. On other members, show when the session would expire if its client sent nothing
        // more.
        if (deadline == Instant.Never && connection.Session != SessionId.None)
            deadline = now.Instant + TimeSpan.FromMilliseconds(connection.TimeoutMilliseconds);
        if (form == ConnectionForm.Owner && deadline == Instant.Never)
            return;
        var start = _lines.Length;
        ConnectionText.Write(new(_lines), connection, form);
        Collect(form == ConnectionForm.Owner ? SecondOf(deadline) : 0, connection.Id.Value, start);
    }

    /// <inheritdoc/>
    public void Session(SessionId session, Instant deadline)
    {
        var start = _lines.Length;
        new AdminText(_lines).Add("0x"u8).Hex(session.Value);
        Collect(SecondOf(deadline), (ulong)session.Value, start);
    }

    /// <inheritdoc/>
    public void Path(SessionId session, ReadOnlySpan<byte> path)
    {
        if (MaySee?.Invoke(path) == true)
            Collect(session.Value, 0, AppendEscaped(path));
        else
            (_leftOut, _hiddenBytes) = (_leftOut + 1, _hiddenBytes + path.Length);
    }

    /// <inheritdoc/>
    public void LeaveOut(int count) => _leftOut += count;

    public void WriteLines(AdminText text)
    {
        _items.Sort((a, b) => a.Number.CompareTo(b.Number));
        foreach (var item in _items)
            text.Add(LineOf(item)).Line();
        WriteLeftOut(text);
    }

    /// <summary>Sorts by group and counts the groups.</summary>
    public int SortIntoGroups()
    {
        _items.Sort((a, b) => Compare(a, b));
        var groups = 0;
        for (var at = 0; at < _items.Count; at += GroupLength(at))
            groups++;
        return groups;
    }

    /// <summary>Writes the number of groups and lines, then a heading and the lines for each expiry time, the earliest first.</summary>
    public void WriteByDeadline(AdminText text)
    {
        text.Add("("u8).Add(SortIntoGroups()).Add(")/("u8).Add(_items.Count).Add("):"u8).Line();
        for (int at = 0, length; at < _items.Count; at += length)
        {
            length = GroupLength(at);
            text.Add(length).Add(" expire at "u8).Date(new(1000 * _items[at].Group)).Add(":"u8).Line();
            WriteGroup(text, at, length);
        }
        WriteLeftOut(text);
    }

    /// <summary>Writes each session, in ascending order, with its paths under it.</summary>
    public void WriteBySession(AdminText text, ReadOnlySpan<byte> behindSession)
    {
        SortIntoGroups();
        for (int at = 0, length; at < _items.Count; at += length)
        {
            length = GroupLength(at);
            text.Add("0x"u8).Hex(_items[at].Group).Add(behindSession).Line();
            WriteGroup(text, at, length);
        }
        WriteLeftOut(text);
    }

    /// <summary>Writes each path, in ascending order, with its sessions under it.</summary>
    public void WriteByPath(AdminText text)
    {
        _items.Sort((a, b) => CompareByLine(a, b));
        for (var i = 0; i < _items.Count; i++)
        {
            if (i == 0 || !LineOf(_items[i]).SequenceEqual(LineOf(_items[i - 1])))
                text.Add(LineOf(_items[i])).Line();
            text.Add("\t0x"u8).Hex(_items[i].Group).Line();
        }
        WriteLeftOut(text);
    }

    /// <summary>
    /// Appends a path and returns its offset. Escapes Unicode line separators and format characters such as bidi overrides, which valid
    /// paths may contain.
    /// </summary>
    private int AppendEscaped(ReadOnlySpan<byte> path)
    {
        var start = _lines.Length;
        var text = new AdminText(_lines);
        for (int at; (at = path.IndexOfAnyExceptInRange((byte)0, (byte)0x7F)) >= 0;)
        {
            _ = Rune.DecodeFromUtf8(path[at..], out var rune, out var length);
            if (Rune.GetUnicodeCategory(rune) is UnicodeCategory.Format || rune.Value is 0x2028 or 0x2029)
                text.Add(path[..at]).Add(rune.Value switch { < 0x100 => @"\u00"u8, < 0x1000 => @"\u0"u8, _ => @"\u"u8 }).Hex(rune.Value);
            else
                text.Add(path[..(at + length)]);
            path = path[(at + length)..];
        }
        text.Add(path);
        return start;
    }

    private void WriteGroup(AdminText text, int at, int length)
    {
        foreach (var item in _items.Slice(at, length))
            text.Add("\t"u8).Add(LineOf(item)).Line();
    }

    private void WriteLeftOut(AdminText text)
    {
        if (_leftOut > 0)
            text.Add("... and "u8).Add(_leftOut).Add(" more"u8).Line();
        // Report an exceeded limit only if the listing is full. If it is not, lines were omitted only because the caller may not see their
        // paths.
        if (_leftOut > 0 && IsFull)
            text.Cut?.Invoke(_lines.Length + _hiddenBytes > limits.ListingBytes
                ? new("quorate.maxListingBytes", limits.ListingBytes) : new("quorate.maxListingLines", limits.ListingLines));
    }

    /// <summary>Keeps the line that was just written, or removes it if the list is full.</summary>
    private void Collect(long group, ulong number, int start)
    {
        if (_items.Count == limits.ListingLines || start > limits.ListingBytes)
        {
            _lines.CutTo(start);
            _leftOut++;
            return;
        }
        _items.Add(new(group, number, new(start, _lines.Length - start)));
    }

    private int GroupLength(int at)
    {
        var end = at + 1;
        while (end < _items.Count && _items[end].Group == _items[at].Group)
            end++;
        return end - at;
    }

    private int Compare(in Item a, in Item b)
    {
        if (a.Group != b.Group)
            return a.Group.CompareTo(b.Group);
        return a.Number != b.Number ? a.Number.CompareTo(b.Number) : LineOf(a).SequenceCompareTo(LineOf(b));
    }

    private int CompareByLine(in Item a, in Item b)
    {
        var order = LineOf(a).SequenceCompareTo(LineOf(b));
        return order != 0 ? order : a.Group.CompareTo(b.Group);
    }

    private ReadOnlySpan<byte> LineOf(in Item item) => _lines[item.Line];

    /// <summary>Converts a deadline to wall-clock seconds, rounded up.</summary>
    private long SecondOf(Instant deadline)
    {
        var milliseconds = now.Wall.Milliseconds + (deadline - now.Instant).Ticks / TimeSpan.TicksPerMillisecond;
        return (milliseconds + 999) / 1000;
    }
}
