using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Members;

/// <summary>
/// Tracks the writes that other members' audit logs should contain. Only the proposing member audits a write, so if that member disappears,
/// the leader logs the zxid range that its audit log should cover.
/// </summary>
internal sealed class ForeignAuditLines(ServerId self, Raft raft, LinkTable links, ITrace trace)
{
    // The audit records that each member is expected to have written, by member id.
    private readonly (long Count, Zxid First, Zxid Last)[] _linesDue = new (long, Zxid, Zxid)[byte.MaxValue + 1];
    private readonly List<ServerId> _members = [];   // the members with a nonzero count in _linesDue

    /// <summary>Counts an applied command if it is a successful write that another member proposed.</summary>
    public void Applied(in Command command, in Outcome outcome, Changes changes)
    {
        if (command.Origin == self || command.Kind is CommandKind.Imported or CommandKind.Membership)
            return;
        var hasSucceeded = outcome is { Status: ApplyStatus.Applied, Error: ErrorCode.Ok };
        var hasChanged = changes.Count > 0 || command.Op is OpCode.SetAcl or OpCode.Reconfig;
        if (!hasSucceeded || !hasChanged)
            return;
        ref var due = ref _linesDue[command.Origin.Value];
        if (due.Count == 0)
        {
            due.First = outcome.Zxid;
            _members.Add(command.Origin);
        }
        due.Count++;
        due.Last = outcome.Zxid;
    }

    /// <summary>Leader only: logs the count and zxid range of the audit records expected from each absent member.</summary>
    public void ReportAbsentMembers()
    {
        if (_members.Count == 0 || !raft.IsEstablishedLeader)
            return;
        for (var i = _members.Count - 1; i >= 0; i--)
        {
            var id = _members[i];
            if (raft.Membership.Includes(id, links.SenderOf(id).DiskId) || IsLinkedNonMember(id))
                continue;
            var (count, first, last) = _linesDue[id.Value];
            trace.Log(LogSeverity.Warning, 0, $"Member {id} is absent. Its audit log should contain {count} successful writes from zxid "
                + $"{first} to {last}. If the last ones are missing, they are added when the member returns with its disk.");
            _linesDue[id.Value] = default;
            _members.RemoveAt(i);
        }
    }

    private bool IsLinkedNonMember(ServerId id) => raft.Membership.Find(id) is null && links.IsUp(id);
}
