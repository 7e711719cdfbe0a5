using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

/// <summary>
/// The queue of proposals that this member forwards to the leader. Each is kept until it is applied, and is resent in order if it may have
/// been lost (docs/design/proposals.md#forwarded-proposals). The state machine skips duplicates.
/// </summary>
/// <remarks>
/// Each proposal has a ticket, a number that increases for the lifetime of the process. Proposals that this member makes as leader go
/// straight into its log. They enter this queue, in their original order, only if a later leader truncates them (<see cref="TakeBack"/>).
/// <para>
/// Only a limited number of proposals may be missing from this member's log. Further requests wait on their connections, which take turns.
/// This queue is strictly FIFO, so a long one would make a new session wait behind the whole backlog.
/// </para>
/// </remarks>
internal sealed partial class ForwardedProposals(Limits limits)
{
    private const int UnloggedMin = 16, RingShare = 16;

    private struct Proposal
    {
        public ulong Ticket;
        public SessionId Session;
        public uint Attachment;
        public ulong Before;   // the ticket of the session's previous proposal, if it is still kept
        public byte[] Command;
        public bool IsDone;
        /// <summary>
        /// Whether the proposal has reached this member's log. If so, it can be lost only if a new leader truncates the log.
        /// </summary>
        public bool IsLogged;

        public readonly bool IsUnderWay => !IsDone && !IsLogged;
    }

    private readonly Ring<Proposal> _proposals = new(int.MaxValue);
    private readonly List<Proposal> _takenBack = [];
    private readonly Dictionary<SessionId, ulong> _newest = [];   // the ticket of each session's newest proposal
    private ulong _ticketsAfter, _lastTicket;
    private long _bytes;
    /// <summary>
    /// The maximum number of queued proposals that have not reached the log yet. It is a small fraction of the in-memory log's capacity, so
    /// that proposals do not spend longer in this queue than in the log.
    /// </summary>
    private readonly int _unloggedMax = Math.Max(UnloggedMin, limits.LogRingEntries / RingShare);
    private int _sent;   // how many proposals at the head of the queue have been sent to the current leader
    private int _logged; // how many proposals at the head of the queue are in the log or finished
    private int _unlogged;
    private long _unloggedBytes;
    private ulong _missedThrough;

    /// <summary>Whether another proposal can be queued.</summary>
    public bool HasRoom => _bytes < limits.UncommittedBytes && _unlogged < _unloggedMax && _unloggedBytes < limits.InflightBytes;

    /// <summary>Whether there are proposals to send.</summary>
    public bool HasUnsent => _sent < _proposals.Count;

    public bool IsEmpty => _proposals.Count == 0;

    /// <summary>Whether any proposal is still in flight, meaning that it has not appeared in this member's log yet.</summary>
    public bool IsUnderWay => _unlogged > 0;

    /// <summary>The ticket of the oldest proposal in flight. Valid only while <see cref="IsUnderWay"/>.</summary>
    public ulong OldestUnderWay => _proposals.Peek(_logged).Ticket;

    /// <summary>
    /// When the resend timer started. It restarts on each resend, and whenever the oldest in-flight proposal reaches the log.
    /// </summary>
    public Instant Since { get; private set; } = Instant.Never;

    /// <summary>Restarts <see cref="Since"/> without sending anything again.</summary>
    public void WaitAgain(Instant now) => Since = now;

    /// <summary>Starts ticket numbering after the given number.</summary>
    public void BeginTicketsAfter(ulong number) => _ticketsAfter = _lastTicket = number;

    /// <summary>Returns whether the given ticket number was issued by this process's <see cref="NextTicket"/>.</summary>
    public bool HasIssued(ulong ticket) => ticket > _ticketsAfter && ticket <= _lastTicket;

    public ulong NextTicket() => ++_lastTicket;

    /// <summary>The number of proposals visited, for <see cref="Server.Work"/>.</summary>
    public long Visits => _proposals.Visits;

    public int Count => _proposals.Count;

    /// <summary>Queues an encoded proposal.</summary>
    public void Enqueue(byte[] command, Instant now)
    {
        if (_unlogged == 0)
            Since = now;
        Add(Of(command));
    }

    /// <summary>Records that a proposal is in this member's log.</summary>
    public void Logged(ulong ticket, Instant now)
    {
        var position = Find(ticket);
        if (position < 0 || !_proposals[position].IsUnderWay)
            return;
        _proposals[position].IsLogged = true;
        CountUnlogged(_proposals[position].Command, -1);
        if (position != _logged)
            return;   // an earlier proposal has not reached the log, so keep its resend timer running
        Since = now;
        PassLogged();
    }

    /// <summary>
    /// Requeues a command that this member appended as leader and that is being truncated from the log. The next <see cref="Resend"/>
    /// merges it into the queue in ticket order.
    /// </summary>
    public void TakeBack(byte[] command)
    {
        var taken = Of(command);
        if (Find(taken.Ticket) < 0)
            _takenBack.Add(taken);
    }

    /// <summary>Removes a proposal that was applied or permanently rejected. Returns its length, or 0 if it was not queued.</summary>
    public int Applied(ulong ticket)
    {
        var position = Find(ticket);
        if (position < 0)
            return 0;
        var length = _proposals[position].Command.Length;
        Finish(position);
        RemoveDone();
        return length;
    }

    /// <summary>
    /// Drops the proposals that a session made on connections up to the given attachment number. The session has since reconnected or
    /// ended, so the state machine would reject them.
    /// </summary>
    public void Drop(SessionId session, uint throughAttachment)
    {
        for (var at = Find(_newest.GetValueOrDefault(session)); at >= 0; at = Find(_proposals[at].Before))
            if (_proposals[at].Attachment <= throughAttachment)
                Finish(at);
        RemoveDone();
    }

    /// <summary>
    /// Resends all proposals after the state machine skipped one because its predecessor was missing. Proposals that are already queued may
    /// hit the same gap, so they do not trigger another resend. If the resent copies are skipped too, the resend timer or a leader change
    /// retries them.
    /// </summary>
    public void GapFound(ulong ticket, Instant now)
    {
        if (_unlogged == 0)
            Since = now;
        var position = Find(ticket);
        if (position >= 0)
            Unlog(position);
        if (ticket <= _missedThrough)
            return;
        Resend(now);
        _missedThrough = _lastTicket;
    }

    /// <summary>Marks all proposals for resending, even those in this member's log, because a new leader's log may lack them.</summary>
    public void Resend(Instant now)
    {
        for (var i = 0; i < _proposals.Count; i++)
            Unlog(i);
        if (_takenBack.Count > 0)
            Merge();
        _logged = 0;
        ResendUnlogged(now);
    }

    /// <summary>Resends the proposals that are not in the log, because the leader rejected them or they were lost.</summary>
    public void ResendUnlogged(Instant now)
    {
        _sent = 0;
        _missedThrough = 0;
        Since = _proposals.Count == 0 ? Instant.Never : now;
    }

    /// <summary>Appends unsent proposals, each prefixed with its length (4 bytes, little-endian), until the frame is full.</summary>
    public void Write(Arena to, int bytesMax)
    {
        var start = to.Length;
        for (; _sent < _proposals.Count; _sent++)
        {
            ref readonly var kept = ref _proposals[_sent];
            if (!kept.IsUnderWay)
                continue;
            if (to.Length > start && to.Length - start + sizeof(int) + kept.Command.Length > bytesMax)
                return;
            BinaryPrimitives.WriteInt32LittleEndian(to[to.Reserve(sizeof(int))], kept.Command.Length);
            to.Append(kept.Command);
        }
    }

    /// <summary>Takes the next unsent proposal. It stays in the queue until it is applied.</summary>
    public bool TryTake(out ReadOnlySpan<byte> command)
    {
        command = default;
        while (_sent < _proposals.Count)
            if (_proposals[_sent++] is { IsDone: false } kept)
            {
                command = kept.Command;
                return true;
            }
        return false;
    }

    /// <summary>Discards all proposals. The caller is responsible for closing the client connections that wait for them.</summary>
    public void Clear()
    {
        _proposals.Clear();
        _newest.Clear();
        _bytes = 0;
        _sent = 0;
        Since = Instant.Never;
        _logged = 0;
        _unlogged = 0;
        _unloggedBytes = 0;
    }

    private static Proposal Of(byte[] command)
    {
        var read = CommandCodec.Read(command);
        return new() { Ticket = read.Ticket, Session = read.Session, Attachment = read.Attachment, Command = command };
    }

    private void Add(Proposal proposal)
    {
        // Leave handshake proposals (attachment 0) out of the per-session list. Drop never removes them, and would otherwise scan all of a
        // session's pending handshakes each time one is applied.
        if (proposal.Attachment != 0)
        {
            proposal.Before = _newest.GetValueOrDefault(proposal.Session);
            _newest[proposal.Session] = proposal.Ticket;
        }
        _proposals.Enqueue(proposal);
        _bytes += proposal.Command.Length;
        if (proposal.IsUnderWay)
            CountUnlogged(proposal.Command, 1);
    }

    /// <summary>
    /// Merges the proposals rescued from a truncated log into the queue, in ticket order. Duplicates are skipped, since a resent proposal
    /// can appear in the log twice.
    /// </summary>
    private void Merge()
    {
        _takenBack.Sort(static (one, other) => one.Ticket.CompareTo(other.Ticket));
        _newest.Clear();
        _bytes = 0;
        _unlogged = 0;
        _unloggedBytes = 0;
        var last = 0UL;
        var next = 0;
        for (var left = _proposals.Count; left > 0; left--)
        {
            var kept = _proposals.Dequeue();
            AddTakenBack(before: kept.Ticket);
            Add(kept);
        }
        AddTakenBack(before: ulong.MaxValue);
        _takenBack.Clear();

        void AddTakenBack(ulong before)
        {
            for (; next < _takenBack.Count && _takenBack[next].Ticket < before; next++)
                if (_takenBack[next].Ticket != last)
                {
                    last = _takenBack[next].Ticket;
                    Add(_takenBack[next]);
                }
        }
    }

    private int Find(ulong ticket)
    {
        if (_proposals.Count == 0 || ticket < _proposals[0].Ticket)
            return -1;
        // Tickets are consecutive, except for those that this member used as leader. So try the offset from the first ticket, and fall back
        // to binary search.
        var place = (int)Math.Min((ulong)_proposals.Count - 1, ticket - _proposals[0].Ticket);
        if (_proposals[place].Ticket == ticket)
            return place;
        var (low, high) = (0, place - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            var at = _proposals[middle].Ticket;
            if (at == ticket)
                return middle;
            if (at < ticket)
                low = middle + 1;
            else
                high = middle - 1;
        }
        return -1;
    }

    private void Finish(int position)
    {
        ref var kept = ref _proposals[position];
        if (kept.IsDone)
            return;
        if (!kept.IsLogged)
            CountUnlogged(kept.Command, -1);
        _bytes -= kept.Command.Length;
        kept.IsDone = true;
        kept.Command = [];
    }

    private void Unlog(int position)
    {
        ref var kept = ref _proposals[position];
        if (kept.IsDone || !kept.IsLogged)
            return;
        kept.IsLogged = false;
        CountUnlogged(kept.Command, 1);
        _logged = Math.Min(_logged, position);
    }

    private void CountUnlogged(byte[] command, int change)
    {
        _unlogged += change;
        _unloggedBytes += change * command.Length;
        Invariant.Holds(_unlogged >= 0 && _unloggedBytes >= 0);
    }

    private void PassLogged()
    {
        while (_logged < _proposals.Count && !_proposals[_logged].IsUnderWay)
            _logged++;
    }

    private void RemoveDone()
    {
        while (_proposals.Count > 0 && _proposals[0].IsDone)
        {
            var done = _proposals.Dequeue();
            if (_newest.GetValueOrDefault(done.Session) == done.Ticket)
                _newest.Remove(done.Session);
            _sent = Math.Max(0, _sent - 1);
            _logged = Math.Max(0, _logged - 1);
        }
        PassLogged();
        if (_proposals.Count == 0)
            Since = Instant.Never;
        Invariant.Holds(_sent <= Count && _logged <= Count);
        Invariant.Holds(Count > 0 || (_bytes == 0 && _unlogged == 0));
    }
}
