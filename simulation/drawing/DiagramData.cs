namespace Quorate.Simulation.Drawing;

/// <summary>
/// Records a run for its space-time diagram. Role changes, faults and log messages are kept for the whole run. Network messages, disk
/// requests and commits are capped at what the HTML page can show: either the first ones after a given time, or the last ones of the run.
/// </summary>
/// <remarks>
/// It is a checker that receives the same notifications as the others, but never reports a violation. Links and disks notify it, too. It
/// does not affect the simulation: a run has the same digest with and without it.
/// </remarks>
/// <param name="from">Messages before this time are not kept.</param>
/// <param name="isNewest">Whether to keep the newest messages if there are too many.</param>
internal sealed class DiagramData(TrueTime from, bool isNewest) : MemberChecker
{
    /// <summary>
    /// The maximum numbers of messages, disk requests and commits, chosen to keep the diagram's HTML page at a few megabytes.
    /// </summary>
    private const int MessagesMax = 20_000, WorksMax = 10_000, CommitsMax = 10_000;

    /// <summary>
    /// The cap on each kind of item that is kept for the whole run: role changes, log messages and locks. Randomly generated scenarios stay
    /// far below it.
    /// </summary>
    private const int LastingMax = 10_000;

    private readonly BoundedLog<RecordedMessage> _messages = new(MessagesMax, isNewest);
    private readonly BoundedLog<RecordedDiskRequest> _diskRequests = new(WorksMax, isNewest);
    private readonly BoundedLog<RecordedCommit> _commits = new(CommitsMax, isNewest);
    private readonly BoundedLog<RoleChange> _roleChanges = new(LastingMax, isNewest: true);
    private readonly BoundedLog<MemberNote> _notes = new(LastingMax, isNewest: true);
    private readonly List<(TrueTime At, Phase Phase)> _phases = [];
    private readonly List<FaultSpan> _faults = [], _faultsOfOthers = [];
    private readonly List<LockSpan> _locks = [];
    private readonly SortedDictionary<int, FaultSpan> _activeFaults = [];
    private readonly List<RecordedDiskRequest> _activeDiskRequests = [];
    private readonly SortedDictionary<int, RecordedCommit> _lastCommit = [];

    /// <summary>The messages in the order in which they were sent.</summary>
    public IEnumerable<RecordedMessage> Messages => _messages.Items;

    /// <summary>The recorded disk writes and flushes.</summary>
    public IEnumerable<RecordedDiskRequest> DiskRequests => _diskRequests.Items;

    public IEnumerable<RecordedCommit> Commits => _commits.Items;

    public IEnumerable<RoleChange> RoleChanges => _roleChanges.Items;

    /// <summary>Log messages of members.</summary>
    public IEnumerable<MemberNote> Notes => _notes.Items;

    public IReadOnlyList<FaultSpan> Faults => _faults;

    /// <summary>Locks and leaderships held by clients.</summary>
    public IReadOnlyList<LockSpan> Locks => _locks;

    public IReadOnlyList<(TrueTime At, Phase Phase)> Phases => _phases;

    /// <summary>The recorded world, available when the run has started.</summary>
    public World World { get; private set; } = null!;

    public TrueTime Now => World.Now;

    /// <summary>The period for which the recording is complete: no message, disk request or commit in it was dropped.</summary>
    public (TrueTime From, TrueTime To) Window => (
        TrueTime.Later(TrueTime.Later(from, _messages.Since), TrueTime.Later(_diskRequests.Since, _commits.Since)),
        TrueTime.Earlier(TrueTime.Earlier(Now, _messages.Until), TrueTime.Earlier(_diskRequests.Until, _commits.Until)));

    public void Begin(World world) => World = world;

    /// <summary>Creates the recorder for the messages that travel in one direction of a network link.</summary>
    public Route NewRoute(int sender, int receiver, ulong connection = 0) => new(this, sender, receiver, connection);

    /// <summary>A callback for every sent message, including those that are not kept for the diagram.</summary>
    public Action<RecordedMessage>? MessageSent { get; init; }

    public void Add(RecordedMessage flight)
    {
        MessageSent?.Invoke(flight);
        if (Now >= from)
            _messages.Add(Now, flight);
    }

    /// <summary>Records a disk request. Reads are ignored.</summary>
    public override void DiskRequested(MemberComputer member, in Effect request, ReadOnlySpan<byte> bytes)
    {
        if (Now < from || request.Kind is not (EffectKind.DiskWrite or EffectKind.DiskFlush))
            return;
        var work = new RecordedDiskRequest(member.Node, Now, request.Kind, request.Place, request.Ticket);
        _activeDiskRequests.Add(work);
        _diskRequests.Add(Now, work);
    }

    /// <summary>Records the end of a disk request.</summary>
    public override void DiskDone(MemberComputer member, DiskTicket ticket, DiskOutcome outcome)
    {
        var place = _activeDiskRequests.FindIndex(work => work.Node == member.Node && work.Ticket == ticket);
        if (place < 0)
            return;
        (_activeDiskRequests[place].Ended, _activeDiskRequests[place].Outcome) = (Now, outcome);
        _activeDiskRequests.RemoveAt(place);
    }

    public void LockAcquired(int node, HeldLock held)
    {
        if (_locks.Count < LastingMax)
            _locks.Add(new(node, Now, held));
    }

    /// <summary>Records the end of a lease. The reason is null if the holder's process has exited.</summary>
    public void Ended(HeldLock held, LeaseEndReason? reason)
    {
        if (_locks.FindLast(span => span.Lock == held) is not { } ended)
            return;
        ended.Ended = Now;
        ended.Reason = reason;
        ended.Fence = held.Fence();
    }

    public void FaultBegan(int number, Fault fault, IReadOnlyList<int> targets, IReadOnlyList<(int From, int To)> directions)
    {
        var span = new FaultSpan(Now, ScenarioValueText.Name(fault.Kind), FaultText.Print(fault), targets, directions);
        _faults.Add(span);
        if (fault.Lasts)
            _activeFaults[number] = span;
        else
            span.Ended = Now;
    }

    /// <summary>
    /// Records the start of a fault that the simulator injects outside the scenario's fault list. It lasts until <c>FaultEnded</c>.
    /// </summary>
    public void FaultBegan(int number, FaultSpan span)
    {
        _faults.Add(span);
        _activeFaults[number] = span;
    }

    public void FaultEnded(int number)
    {
        if (_activeFaults.Remove(number, out var span))
            span.Ended = Now;
    }

    public override void Started(ServerId member) => AddRoleChange(member, role: null, isUp: true, default, default);

    public override void Ended(ServerId member)
    {
        AddRoleChange(member, role: null, isUp: false, default, default);
        foreach (var work in _activeDiskRequests)
            if (work.Node == World.NodeOf(member))
                work.Ended = Now;
        _activeDiskRequests.RemoveAll(work => work.Node == World.NodeOf(member));
    }

    public override void Became(ServerId member, Role role, Term term, ServerId leader) =>
        AddRoleChange(member, role, isUp: true, term, leader);

    public override void Committed(ServerId member, LogIndex index, Term term, ulong chain)
    {
        if (Now < from)
            return;
        var node = World.NodeOf(member);
        if (_lastCommit.TryGetValue(node, out var last) && last.At == Now && index == last.Last.Next)
        {
            last.Last = index;
            return;
        }
        _lastCommit[node] = new(node, Now, index);
        _commits.Add(Now, _lastCommit[node]);
    }

    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (!_lastCommit.TryGetValue(World.NodeOf(member), out var mark) || mark.Texts.Count == RecordedCommit.TextsMax
            || entry.Index < mark.First || entry.Index > mark.Last)
            return;
        mark.Texts.Add($"{entry.Index}: {PeerText.Of(entry.Command)}, {entry.Answer?.ToString() ?? "not applied"}, zxid {entry.Zxid}");
    }

    public override void Noted(ServerId member, LogSeverity level, string text) =>
        _notes.Add(Now, new(World.NodeOf(member), Now, level, text));

    /// <summary>Adds an annotation to the given node's timeline in the diagram.</summary>
    public void AddNote(int node, string text) => _notes.Add(Now, new(node, Now, LogSeverity.Information, text));

    public override void Entered(Phase phase, TrueTime now)
    {
        _phases.Add((now, phase));
        if (World.AreOthersImpaired)
            MarkOthers();
        else if (phase == Phase.Healed)
            _faultsOfOthers.ForEach(span => span.Ended = now);
    }

    /// <summary>Adds a fault to the diagram for each member that stays down or partitioned during the calm phase.</summary>
    private void MarkOthers()
    {
        foreach (var member in World.Members)
        {
            if (World.Scenario.Core.Contains(member.Id))
                continue;
            var others = World.Computers.Where(other => other.Node != member.Node).Select(static other => other.Node).ToList();
            var outward = World.Scenario.Others is OthersState.CutOff or OthersState.OnlyReceives
                ? others.Select(other => (member.Node, other))
                : [];
            var inward = World.Scenario.Others is OthersState.CutOff or OthersState.OnlySends
                ? others.Select(other => (other, member.Node))
                : [];
            var words = World.Scenario.Others == OthersState.CutOff ? "cut off" : ScenarioValueText.Name(World.Scenario.Others);
            _faultsOfOthers.Add(new(
                Now, World.Scenario.Others == OthersState.Down ? "crash" : "cut", $"member {member.Id} stays {words}", [member.Node],
                [.. outward, .. inward]));
        }
        _faults.AddRange(_faultsOfOthers);
    }

    private void AddRoleChange(ServerId member, Role? role, bool isUp, Term term, ServerId leader) =>
        _roleChanges.Add(Now, new(World.NodeOf(member), Now, role, isUp, term, leader));
}
