namespace Quorate.Kernel.Recipes;

/// <summary>The nearest predecessors of a contender, nearest first, and whether they are watched.</summary>
/// <remarks>
/// A contender is blocked while a conflicting predecessor exists or, for a semaphore, while there are at least as many predecessors as
/// permits. It watches only the nearest of these, and lists the queue again when one is deleted.
/// <para>Once the parent's sequence counter is exhausted, sequence numbers no longer give the order. Another znode then counts as a
/// predecessor until its czxid shows that it was created later. Only znodes in the contender's first getChildren reply need this check,
/// because all others are newer than its own. The number of znodes read per round doubles until enough real predecessors are found, so the
/// contender at the head of a long queue needs only a few getChildren calls.</para>
/// </remarks>
internal sealed class Predecessors(LockMode mode)
{
    private Predecessor[] _nearest = [];
    private bool _isExcluded;            // a predecessor blocks this contender outright, instead of just taking one semaphore permit
    private bool _isFirstList = true;
    private HashSet<string>? _maybeEarlier;
    private int _ruledOut;

    /// <summary>The number of predecessors to read and watch.</summary>
    public int Count => _nearest.Length;

    public bool IsOwnTurn => !_isExcluded && _nearest.Length < mode.Permits;

    /// <summary>
    /// Whether the contender is certainly blocked: it is not its turn, and no predecessor still awaits the czxid check that might rule it
    /// out.
    /// </summary>
    public bool MustWait => !IsOwnTurn && Array.TrueForAll(_nearest, one => one.IsWatched || !IsMaybeEarlier(one.Name));

    public ref Predecessor this[int position] => ref _nearest[position];

    public struct Predecessor
    {
        public byte[] Name;
        /// <summary>The estimated distance ahead of the contender, used only for sorting.</summary>
        public long Distance;
        /// <summary>The request number of the outstanding getData that sets a watch on this predecessor; 0 if there is none.</summary>
        public ulong ReadTicket;
        public bool IsWatched;
    }

    /// <summary>
    /// Recomputes the predecessors from a getChildren reply. Returns false if the contender's own znode is not among the children.
    /// </summary>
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
    /// Records that the named znode was created after the contender's own. Returns true if it had counted as a possible predecessor, in
    /// which case the predecessors must be recomputed.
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

    /// <summary>
    /// The number of possible predecessors that were ruled out because their czxid is later than that of the contender's znode.
    /// </summary>
    public int RuledOut => _ruledOut;

    public int FindByTicket(ulong ticket)
    {
        for (var i = 0; i < _nearest.Length; i++)
            if (_nearest[i].ReadTicket == ticket)
                return i;
        return -1;
    }

    /// <summary>
    /// Returns whether the named znode counts as being ahead of the contender's. If the sequence numbers cannot decide, a znode that was in
    /// the first getChildren reply is assumed to be ahead until its czxid rules it out.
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
    /// Estimates how far another znode is ahead of the contender's, by sequence number and then by position in the getChildren reply. Once
    /// the sequence counter is exhausted, the estimate may be wrong, which costs extra requests but does not affect correctness.
    /// </summary>
    private static long Distance(int other, int own, bool isListedAfterOwn) =>
        (2L * unchecked((uint)(own - other))) + (isListedAfterOwn ? 1 : 0);

    /// <summary>
    /// Inserts the named znode into an array sorted by ascending distance. If the array is full, the farthest znode is dropped.
    /// </summary>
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
