using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Warns operators about persistent conditions. Each warning is logged once, or is rate-limited.</summary>
/// <remarks>The messages have no other effect: the server does not depend on them.</remarks>
internal sealed class OperatorWarnings(ServerContext context, Lifecycle lifecycle)
{
    /// <summary>
    /// The number of election timeouts without a majority before the first warning. The threshold doubles after each warning.
    /// </summary>
    private const int WarningElectionTimeouts = 20;

    /// <summary>The smallest wall-clock jump that is logged. Time services such as NTP routinely make smaller corrections.</summary>
    private static readonly TimeSpan SmallestClockStep = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RefusalInterval = TimeSpan.FromMinutes(1);

    private readonly Raft _raft = context.Raft;
    private readonly bool[] _hasSentUnreadable = new bool[byte.MaxValue + 1];
    private Instant _refusalAt = Instant.Origin;   // the earliest time to warn again about an oversized request
    private Instant _majorityLostAt = Instant.Never;
    private TimeSpan _missingFor;

    /// <summary>A message that names the unavailable voters while this member cannot reach a majority; otherwise null.</summary>
    public string? Missing => IsMajorityMissing ? $"A majority is missing: {MissingMembers()}" : null;

    private bool IsMajorityMissing =>
        lifecycle.IsInEnsemble && lifecycle.State is ServerState.Looking && _raft.Leader == default
        && _raft.Membership.SpareVoters(voter => IsLinked(voter) && !HasOtherData(voter)) < 0;

    /// <summary>
    /// Warns when a majority of the voters stays unreachable, naming them and pointing to the disaster recovery guide. It needs no timer,
    /// because a leaderless member runs a step, and so this method, at every election timeout.
    /// </summary>
    public void LogMissingMajority()
    {
        if (!IsMajorityMissing)
        {
            _majorityLostAt = Instant.Never;
            return;
        }
        if (_majorityLostAt == Instant.Never)
        {
            _majorityLostAt = context.Now.Instant;
            _missingFor = WarningElectionTimeouts * context.Settings.ElectionTimeout;
        }
        if (context.Now.Instant - _majorityLostAt < _missingFor)
            return;
        _missingFor *= 2;
        context.Trace.Log(LogSeverity.Warning, 0,
            $"A majority is missing: {MissingMembers()} Writes and elections are impossible until enough members are back. "
            + "Run quorate status: the members may have changed while this one was down. If they have not, and those disks are permanently "
            + "lost, see hosts/docs/operating/recovery.md, Lost majority.");
    }

    private string MissingMembers()
    {
        var unlinked = "";
        var others = "";
        foreach (var member in _raft.Membership.Members)
            if (_raft.Membership.IsVoter(member.Id) && !IsLinked(member))
                unlinked += (unlinked.Length > 0 ? ", " : " is not connected to ") + member.Id;
            else if (_raft.Membership.IsVoter(member.Id) && HasOtherData(member))
                others += (others.Length > 0 ? ", " : " sees a different data directory on ") + member.Id;
        return $"member {context.Settings.Id} of {_raft.Membership}{unlinked}{(unlinked == "" || others == "" ? "" : " and")}{others}.";
    }

    private bool IsLinked(Member member) => member.Id == context.Settings.Id || context.Links.IsUp(member.Id);

    private bool HasOtherData(Member member) => member.HasOtherDisk(context.Links.SenderOf(member.Id));

    /// <summary>
    /// Warns if the wall clock jumped, relative to the monotonic clock, between two consecutive readings. Correctness does not depend on
    /// the wall clock, but znode timestamps and TTLs do. Gradual drift is never reported.
    /// </summary>
    public void LogClockStep(ClockReading last, ClockReading next)
    {
        var step = TimeSpan.FromMilliseconds(next.Wall.Milliseconds - last.Wall.Milliseconds) - (next.Instant - last.Instant);
        if (step >= SmallestClockStep)
            context.Trace.Log(LogSeverity.Warning, 0,
                $"The system clock was set forward by {InWords(step)}. Sessions and elections do not depend on it; "
                + "while this member leads, znode timestamps follow the clock, and TTL znodes may expire early or late.");
        else if (step <= -SmallestClockStep)
            context.Trace.Log(LogSeverity.Warning, 0,
                $"The system clock was set back by {InWords(-step)}. Sessions and elections do not depend on it; "
                + "while this member leads, znode timestamps stall or go backward, and existing TTL znodes expire later.");
    }

    private static string InWords(TimeSpan span) =>
        span.TotalDays >= 2 ? $"{(int)span.TotalDays} days"
        : span.TotalHours >= 2 ? $"{(int)span.TotalHours} hours" : $"{(int)span.TotalMinutes} minutes";

    /// <summary>Logs that this leader has refused a request forwarded by another member because of its size.</summary>
    public void ForwardedRequestTooLarge(ServerId from, int length) => Refusal(
        $"Rejected a request of {length} bytes from member {from}: jute.maxbuffer is {context.Limits.FrameBytes} on this member. "
            + "Set the same value on all members.");

    /// <summary>Logs that the leader has refused a request of this member's client because of its size.</summary>
    public void RequestTooLarge(SessionId session) => Refusal(
        $"The leader rejected a request from session {session} as too large: its jute.maxbuffer is below {context.Limits.FrameBytes}. "
            + "Set the same value on all members.");

    private void Refusal(string text)
    {
        if (context.Now.Instant < _refusalAt)
            return;
        _refusalAt = context.Now.Instant + RefusalInterval;
        context.Trace.Log(LogSeverity.Warning, 0, text);
    }

    /// <summary>Logs that another member sends frames that this version cannot read.</summary>
    public void UnreadableFrame(ServerId from)
    {
        if (!_hasSentUnreadable[from.Value])
            context.Trace.Log(LogSeverity.Warning, 0,
                $"Member {from} sent a frame that this version cannot read. Run the same version on all members. "
                + "After quorate upgrade commit, an older version cannot participate.");
        _hasSentUnreadable[from.Value] = true;
    }
}
