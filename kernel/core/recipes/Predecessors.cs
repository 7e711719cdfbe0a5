using System.Text;
using Quorate.Kernel.Wire;

namespace Quorate.Kernel.Recipes;

/// <summary>
/// The nearest predecessors of a contender, nearest first, and whether they are watched. There are at most as many as permits.
/// </summary>
/// <remarks>
/// The lock is not free while the nearest contender that excludes this one exists, or as many holders of its semaphore as there are
/// permits. When one of them is deleted, the queue must be listed again. So a contender watches no more znodes than that.
/// <para>If the numbers do not tell which of two znodes is earlier, the other one counts as a predecessor until its czxid shows that it is
/// later. That concerns only the znodes of the first list: all others were created after the contender's.</para>
/// </remarks>
internal sealed class Predecessors(LockMode mode)
{
    private Predecessor[] _nearest = [];
    private bool _isExcluded;            // the only entry is a contender that excludes this one
    private bool _isFirstList = true;
    private HashSet<string>? _maybeEarlier;

    /// <summary>The number of predecessors, at most the number of permits.</summary>
    public int Count => _nearest.Length;

    public bool IsOwnTurn => !_isExcluded && _nearest.Length < mode.Permits;

    /// <summary>Whether the lock is certainly not free: no predecessor can still turn out to be later.</summary>
    public bool MustWait => !IsOwnTurn && Array.TrueForAll(_nearest, one => one.IsWatched || !IsMaybeEarlier(one.Name));

    public ref Predecessor this[int position] => ref _nearest[position];

    public struct Predecessor
    {
        public byte[] Name;
        public int Number;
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
        var sharing = new Predecessor[Math.Min(mode.Permits, queue.Count)];
        var excluding = new Predecessor[1];
        var (shared, excluded) = (0, 0);
        foreach (var name in queue)
        {
            if (name.SequenceEqual(own))
                isThere = true;
            else if (!LockMode.TryParseNumber(name, out var other) || mode.ReadsWith(name) || !CountsAsEarlier(name, other, number))
                continue;
            else if (mode.SharesPermitsWith(name))
                Insert(sharing, ref shared, name, other);
            else
                Insert(excluding, ref excluded, name, other);
        }
        (_isExcluded, _isFirstList) = (excluded > 0, false);
        var nearest = _isExcluded ? excluding[..excluded] : sharing[..shared];
        for (var i = 0; i < nearest.Length; i++)
            if (Find(nearest[i].Name) is var known and >= 0)
                nearest[i] = _nearest[known];
        _nearest = nearest;
        return isThere;
    }

    /// <summary>
    /// Notes that a znode was created after the contender's. Returns whether that changes the predecessors of the next list.
    /// </summary>
    public bool RuleOut(ReadOnlySpan<byte> name) => _maybeEarlier?.Remove(Key(name)) == true;

    public void Clear() => (_nearest, _isExcluded, _isFirstList, _maybeEarlier) = ([], false, true, null);

    public int Find(ReadOnlySpan<byte> name)
    {
        for (var i = 0; i < _nearest.Length; i++)
            if (_nearest[i].Name.AsSpan().SequenceEqual(name))
                return i;
        return -1;
    }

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
    /// Inserts a znode and keeps those with the latest numbers, latest first. At the end of the counter this order is a guess, which
    /// decides only how often a contender is woken.
    /// </summary>
    private static void Insert(Predecessor[] nearest, ref int count, ReadOnlySpan<byte> name, int number)
    {
        var at = count;
        while (at > 0 && unchecked((uint)nearest[at - 1].Number <= (uint)number))
            at--;
        if (at == nearest.Length)
            return;
        count = Math.Min(count + 1, nearest.Length);
        Array.Copy(nearest, at, nearest, at + 1, count - at - 1);
        nearest[at] = new() { Name = name.ToArray(), Number = number };
    }
}
