namespace Quorate.Kernel.Trees;

/// <summary>The ephemeral znodes of each session, in the order of their creation.</summary>
/// <remarks>
/// The list links are kept in this table rather than in every znode, because few znodes are ephemeral. An ephemeral has no children, so its
/// <see cref="Znode.Children"/> field is reused to point here: entry n is stored as −2 − n.
/// </remarks>
internal sealed class Ephemerals
{
    /// <summary>A node in a session's doubly linked list of ephemerals.</summary>
    internal struct Place : ISlot
    {
        public int Znode;
        public int Row;
        public int Previous;
        public int Next;
        /// <summary>
        /// The ephemeral's creation order within its session. Snapshots store it, so that the list order can be restored.
        /// </summary>
        public long Ordinal;

        int ISlot.Next { readonly get => Next; set => Next = value; }
    }

    /// <summary>The head of one session's list of ephemerals.</summary>
    private struct Row : IHashed
    {
        public SessionId Session;
        public int First;
        public int Last;
        public int Count;
        public uint Hash;
        public int Next;

        readonly uint IHashed.Hash => Hash;

        int ISlot.Next { readonly get => Next; set => Next = value; }
    }

    private const int FirstPlace = Tree.None - 1;

    private readonly Slab<Znode> _slots;
    private readonly Slab<Place> _places = new();
    private readonly Slab<Row> _rows = new();
    private readonly HashChains<Row> _chains;
    private readonly ulong _key;

    public Ephemerals(Slab<Znode> slots, ulong key)
    {
        _slots = slots;
        _key = key;
        _chains = new(_rows);
    }

    public int Count => _places.Live;

    /// <summary>The memory used by the table, in bytes.</summary>
    public long RetainedBytes => _places.RetainedBytes + _rows.RetainedBytes + _chains.RetainedBytes;

    /// <summary>Returns the oldest ephemeral of a session, or <see cref="Tree.None"/>.</summary>
    public int First(SessionId session)
    {
        var row = Find(session);
        return row == Tree.None ? Tree.None : _places[_rows[row].First].Znode;
    }

    /// <summary>Returns the next ephemeral of the same session in the order of creation, or <see cref="Tree.None"/>.</summary>
    public int Next(int slot)
    {
        var next = _places[PlaceOf(slot)].Next;
        return next == Tree.None ? Tree.None : _places[next].Znode;
    }

    public int CountOf(SessionId session)
    {
        var row = Find(session);
        return row == Tree.None ? 0 : _rows[row].Count;
    }

    /// <summary>Returns the number that orders the given ephemeral by creation among its session's ephemerals.</summary>
    public long OrdinalOf(int slot) => _places[PlaceOf(slot)].Ordinal;

    /// <summary>
    /// Returns a copy of the given ephemeral's list node. Pass it to <see cref="Restore"/> to undo a <see cref="Remove"/>.
    /// </summary>
    public Place this[int slot] => _places[PlaceOf(slot)];

    /// <summary>
    /// Returns the sessions that own ephemerals. The one with the most comes first, so that a session that leaks ephemerals is visible even
    /// if the output is truncated.
    /// </summary>
    public SessionId[] Owners()
    {
        var owners = new SessionId[_chains.Count];
        var most = 0;
        for (int row = 0, count = 0; count < owners.Length; row++)
        {
            if (_rows[row].Count == 0)
                continue;
            var place = _rows[row].Count > most ? 0 : count;
            most = Math.Max(most, _rows[row].Count);
            owners[count++] = owners[place];
            owners[place] = _rows[row].Session;
        }
        return owners;
    }

    /// <summary>Appends a newly created ephemeral to its session's list.</summary>
    public void Add(int slot)
    {
        var row = Find(_slots[slot].EphemeralOwner);
        Add(slot, row == Tree.None ? 0 : _places[_rows[row].Last].Ordinal + 1);
    }

    /// <summary>
    /// Appends an ephemeral with the given ordinal to its session's list. Returns false if the list is now out of order and needs
    /// <c>Sort</c>, which can happen while a snapshot is loaded.
    /// </summary>
    public bool Add(int slot, long ordinal)
    {
        var session = _slots[slot].EphemeralOwner;
        var row = Find(session);
        if (row == Tree.None)
        {
            row = _rows.Take();
            Open(row, session);
        }
        var place = _places.Take();
        _slots[slot].Children = FirstPlace - place;
        var last = _rows[row].Last;
        _places[place] = new() { Znode = slot, Row = row, Previous = last, Next = Tree.None, Ordinal = ordinal };
        Link(place);
        return last == Tree.None || _places[last].Ordinal < ordinal;
    }

    public void Remove(int slot)
    {
        var number = PlaceOf(slot);
        ref readonly var place = ref _places[number];
        ref var row = ref _rows[place.Row];
        (place.Previous == Tree.None ? ref row.First : ref _places[place.Previous].Next) = place.Next;
        (place.Next == Tree.None ? ref row.Last : ref _places[place.Next].Previous) = place.Previous;
        if (--row.Count == 0)
        {
            _chains.Remove(place.Row);
            _rows.Return(place.Row);
        }
        _places.Return(number);
    }

    /// <summary>Undoes the most recent <c>Remove</c>, putting the ephemeral back at its previous position in its session's list.</summary>
    public void Restore(int slot, in Place place)
    {
        var session = _slots[slot].EphemeralOwner;
        if (Find(session) == Tree.None)
        {
            _rows.TakeBack(place.Row);
            Open(place.Row, session);
        }
        var number = PlaceOf(slot);
        _places.TakeBack(number);
        _places[number] = place;
        Link(number);
    }

    /// <summary>
    /// Sorts a session's ephemerals into creation order. This is needed after loading a snapshot, which stores them in arbitrary order.
    /// </summary>
    public void Sort(SessionId session)
    {
        ref var row = ref _rows[Find(session)];
        var places = new int[row.Count];
        var ordinals = new long[row.Count];
        var count = 0;
        for (var place = row.First; place != Tree.None; place = _places[place].Next)
        {
            places[count] = place;
            ordinals[count++] = _places[place].Ordinal;
        }
        Array.Sort(ordinals, places);
        row.First = Tree.None;
        row.Last = Tree.None;
        row.Count = 0;
        foreach (var place in places)
        {
            // Make the ordinals unique. Earlier builds imported some ephemerals as TTL znodes by mistake, and in their backups all of those
            // have ordinal 0.
            if (_places[place].Ordinal == 0)
                _places[place].Ordinal = row.Count;
            _places[place].Previous = row.Last;
            _places[place].Next = Tree.None;
            Link(place);
        }
    }

    /// <summary>Releases the memory of unused list nodes. Earlier removals can no longer be undone with <c>Restore</c> afterward.</summary>
    public void Compact()
    {
        _places.Compact();
        _chains.Compact();
    }

    private int PlaceOf(int slot)
    {
        Invariant.Holds(_slots[slot].IsEphemeral);
        return FirstPlace - _slots[slot].Children;
    }

    private int Find(SessionId session)
    {
        var row = _chains.First(HashOf(session));
        while (row != Tree.None && _rows[row].Session != session)
            row = _rows[row].Next;
        return row;
    }

    private void Open(int row, SessionId session)
    {
        _rows[row] = new() { Session = session, First = Tree.None, Last = Tree.None, Hash = HashOf(session) };
        _chains.Add(row);
    }

    private void Link(int number)
    {
        ref readonly var place = ref _places[number];
        ref var row = ref _rows[place.Row];
        (place.Previous == Tree.None ? ref row.First : ref _places[place.Previous].Next) = number;
        (place.Next == Tree.None ? ref row.Last : ref _places[place.Next].Previous) = number;
        row.Count++;
    }

    private uint HashOf(SessionId session) => (uint)Hash64.Bits((ulong)session.Value ^ _key);

    /// <summary>Checks that each session's list of ephemerals is correctly linked and agrees with the znodes' owners.</summary>
    public void CheckInvariants()
    {
        var rows = 0;
        var places = 0;
        for (var number = 0; number < _rows.HighWater; number++)
        {
            if (_rows[number].Count == 0)
                continue;
            var previous = Tree.None;
            var count = 0;
            var ordinal = -1L;
            for (var at = _rows[number].First; at != Tree.None; at = _places[at].Next)
            {
                ref readonly var place = ref _places[at];
                Invariant.Holds(place.Row == number && place.Previous == previous && place.Ordinal > ordinal);
                Invariant.Holds(PlaceOf(place.Znode) == at && _slots[place.Znode].EphemeralOwner == _rows[number].Session);
                previous = at;
                ordinal = place.Ordinal;
                count++;
            }
            Invariant.Holds(count == _rows[number].Count && previous == _rows[number].Last && Find(_rows[number].Session) == number);
            rows++;
            places += count;
        }
        Invariant.Holds(rows == _chains.Count && rows == _rows.Live);
        Invariant.Holds(places == _places.Live);
    }
}
