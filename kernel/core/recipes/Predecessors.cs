namespace Quorate.Kernel.Recipes;

/// <summary>The nearest predecessors of a contender, nearest first, and whether they are watched.</summary>
/// <remarks>
/// A contender is blocked as long as its nearest conflicting predecessor exists or, for a semaphore, as many predecessors as there are
/// permits. It watches only those znodes, and lists the queue again when one of them is deleted.
/// <para>If the numbers do not tell which of two znodes is earlier, the other contender's znode counts as a predecessor until its czxid
/// shows that it is later. That concerns only the znodes of the first list: all others were created after the contender's. While too few of
/// them turn out to be earlier, each round reads twice as many znodes. So the first of many contenders needs few lists to learn that it is
/// first.</para>
/// </remarks>
internal sealed class Predecessors(LockMode mode)
{
    private Predecessor[] _nearest = [];
    private bool _isExcluded;            // whether the predecessors exclude this contender, and do not share permits with it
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
        /// <summary>The estimated distance ahead of the contender, used only for sorting.</summary>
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
        var isOwnListed = false;
        var sharing = new Predecessor[Math.Min(mode.Permits, queue.Count) + _ruledOut];
        var excluding = new Predecessor[1 + _ruledOut];
        var shared = 0;
        var excluded = 0;
        foreach (var name in queue)
        {
            if (name.SequenceEqual(own))
                isOwnListed = true;
            else if (!LockMode.TryParseNumber(name, out var other) || mode.ReadsWith(name) || !ClassifyAsEarlier(name, other, number))
                continue;
            else if (mode.SharesPermitsWith(name))
                Insert(sharing, ref shared, name, Distance(other, number, isOwnListed));
            else
                Insert(excluding, ref excluded, name, Distance(other, number, isOwnListed));
        }
        _isExcluded = excluded > 0;
        _isFirstList = false;
        var nearest = _isExcluded ? excluding[..excluded] : sharing[..shared];
        for (var i = 0; i < nearest.Length; i++)
        {
            var known = Find(nearest[i].Name);
            if (known >= 0)
                nearest[i] = _nearest[known];
        }
        var neededCount = _isExcluded ? 1 : mode.Permits;
        var needed = nearest[..Math.Min(nearest.Length, neededCount)];
        _nearest = _ruledOut > 0 && Array.TrueForAll(needed, static one => one.IsWatched) ? needed : nearest;
        return isOwnListed;
    }

    /// <summary>
    /// Records that a znode was created after the contender's. Returns whether that changes the next list's predecessors.
    /// </summary>
    public bool RuleOut(ReadOnlySpan<byte> name)
    {
        if (_maybeEarlier?.Remove(Key(name)) != true)
            return false;
        _ruledOut++;
        return true;
    }

    public void Clear()
    {
        _nearest = [];
        _isExcluded = false;
        _isFirstList = true;
        _maybeEarlier = null;
        _ruledOut = 0;
    }

    /// <summary>Whether sequence numbers alone ordered all znodes, so that the first predecessor is certainly the nearest.</summary>
    public bool IsOrderKnown => _maybeEarlier is null;

    /// <summary>Sets a known, conflicting immediate predecessor, which makes the initial getChildren unnecessary.</summary>
    public void Follow(byte[] name)
    {
        _nearest = [new() { Name = name }];
        _isExcluded = true;
    }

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

    /// <summary>
    /// Returns whether a znode counts as earlier than the contender's. If the numbers do not tell, a znode of the first list is recorded as
    /// possibly earlier.
    /// </summary>
    private bool ClassifyAsEarlier(ReadOnlySpan<byte> name, int other, int own)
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
    /// Ranks a znode by its number, and then by its place in the list. Once the sequence counter is exhausted, this order is a guess, which
    /// decides only how many requests a contender needs.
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
