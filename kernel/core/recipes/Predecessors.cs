namespace Quorate.Kernel.Recipes;

/// <summary>The nearest predecessors of a contender, nearest first, and whether they are watched.</summary>
/// <remarks>
/// The lock is not free while the nearest contender that excludes this one exists, or as many holders of its semaphore as there are
/// permits. When one of them is deleted, the queue must be listed again. So a contender watches no more znodes than that.
/// <para>If the numbers do not tell which of two znodes is earlier, the other one counts as a predecessor until its czxid shows that it is
/// later. That concerns only the znodes of the first list: all others were created after the contender's. While too few of them
/// turn out to be earlier, each round reads twice as many. So the first of a crowd needs few lists to learn that it is first.</para>
/// </remarks>
internal sealed class Predecessors(LockMode mode)
{
    private Predecessor[] _nearest = [];
    private bool _isExcluded;            // the entries are contenders that exclude this one
    private bool _isFirstList = true;
    private HashSet<string>? _maybeEarlier;
    private int _ruledOut;

    /// <summary>The number of predecessors to read and watch.</summary>
    public int Count => _nearest.Length;

    public bool IsOwnTurn => !_isExcluded && _nearest.Length < mode.Permits;

    /// <summary>Whether the lock is certainly not free: no predecessor can still turn out to be later.</summary>
    public bool MustWait => !IsOwnTurn && Array.TrueForAll(_nearest, one => one.IsWatched || !IsMaybeEarlier(one.Name));

    public ref Predecessor this[int position] => ref _nearest[position];

    public struct Predecessor
    {
        public byte[] Name;
        /// <summary>How far ahead of the contender it seems to be; only the order of these values counts.</summary>
        public long Distance;
        /// <summary>The outstanding read that sets the watch; 0 for none.</summary>
        public ulong ReadTicket;
        public bool IsWatched;
    }

    /// <summary>Takes a new list of the queue. Returns false if the contender's znode is not in it.</summary>
    public bool Update(PathList queue, ReadOnlySpan<byte> own)
    {
        if (!LockMode.TryParseNumber(own, out var number))
            return false;
        var isThere = false;
        var sharing = new Predecessor[Math.Min(mode.Permits, queue.Count) + _ruledOut];
        var excluding = new Predecessor[1 + _ruledOut];
        var (shared, excluded) = (0, 0);
        foreach (var name in queue)
        {
            if (name.SequenceEqual(own))
                isThere = true;
            else if (!LockMode.TryParseNumber(name, out var other) || mode.ReadsWith(name) || !CountsAsEarlier(name, other, number))
                continue;
            else if (mode.SharesPermitsWith(name))
                Insert(sharing, ref shared, name, Distance(other, number, isThere));
            else
                Insert(excluding, ref excluded, name, Distance(other, number, isThere));
        }
        (_isExcluded, _isFirstList) = (excluded > 0, false);
        var nearest = _isExcluded ? excluding[..excluded] : sharing[..shared];
        for (var i = 0; i < nearest.Length; i++)
            if (Find(nearest[i].Name) is var known and >= 0)
                nearest[i] = _nearest[known];
        var needed = nearest[..Math.Min(nearest.Length, _isExcluded ? 1 : mode.Permits)];
        _nearest = _ruledOut > 0 && Array.TrueForAll(needed, static one => one.IsWatched) ? needed : nearest;
        return isThere;
    }

    /// <summary>Notes that a znode was created after the contender's. Returns whether that changes the next list's predecessors.</summary>
    public bool RuleOut(ReadOnlySpan<byte> name)
    {
        if (_maybeEarlier?.Remove(Key(name)) != true)
            return false;
        _ruledOut++;
        return true;
    }

    public void Clear() => (_nearest, _isExcluded, _isFirstList, _maybeEarlier, _ruledOut) = ([], false, true, null, 0);

    /// <summary>Whether the numbers have told the order of all znodes, so that the first predecessor is certainly the nearest.</summary>
    public bool IsOrderKnown => _maybeEarlier is null;

    /// <summary>Takes a znode that excludes the contender and is directly ahead of it, in place of a first list.</summary>
    public void Follow(byte[] name) => (_nearest, _isExcluded) = ([new() { Name = name }], true);

    public int Find(ReadOnlySpan<byte> name)
    {
        for (var i = 0; i < _nearest.Length; i++)
            if (_nearest[i].Name.AsSpan().SequenceEqual(name))
                return i;
        return -1;
    }

    /// <summary>The number of znodes whose czxid has shown that they are later.</summary>
    public int RuledOut => _ruledOut;

    public int FindByTicket(ulong ticket)
    {
        for (var i = 0; i < _nearest.Length; i++)
            if (_nearest[i].ReadTicket == ticket)
                return i;
        return -1;
    }

    private bool CountsAsEarlier(ReadOnlySpan<byte> name, int other, int own)
    {
        if (other != own && SequenceNumbers.TellsOrder(other) && SequenceNumbers.TellsOrder(own))
            return other < own;
        if (_isFirstList)
            (_maybeEarlier ??= new(StringComparer.Ordinal)).Add(Key(name));
        return IsMaybeEarlier(name);
    }

    private bool IsMaybeEarlier(ReadOnlySpan<byte> name) => _maybeEarlier?.Contains(Key(name)) == true;

    private static string Key(ReadOnlySpan<byte> name) => Encoding.Latin1.GetString(name);

    /// <summary>
    /// Ranks a znode by its number, and then by its place in the list. At the end of the counter this order is a guess, which decides only
    /// how many requests a contender needs.
    /// </summary>
    private static long Distance(int other, int own, bool isListedAfterOwn) =>
        (2L * unchecked((uint)(own - other))) + (isListedAfterOwn ? 1 : 0);

    /// <summary>Inserts a znode and keeps the nearest ones, nearest first.</summary>
    private static void Insert(Predecessor[] nearest, ref int count, ReadOnlySpan<byte> name, long distance)
    {
        var at = count;
        while (at > 0 && nearest[at - 1].Distance >= distance)
            at--;
        if (at == nearest.Length)
            return;
        count = Math.Min(count + 1, nearest.Length);
        Array.Copy(nearest, at, nearest, at + 1, count - at - 1);
        nearest[at] = new() { Name = name.ToArray(), Distance = distance };
    }
}
