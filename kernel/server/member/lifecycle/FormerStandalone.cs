using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Keeps a server that started alone, and has since been given more server lines, from serving until a majority of their voters has joined
/// it. The others may have started alone too, and clients would then find several trees under one connection string.
/// </summary>
internal sealed class FormerStandalone(ServerContext context)
{
    private readonly Raft _raft = context.Raft;
    private readonly Settings _settings = context.Settings;
    private bool _mayServe;   // stays true, so that a joiner's restart disconnects no clients

    /// <summary>Whether this server must not serve yet.</summary>
    public bool IsWaiting { get; private set; }

    /// <summary>
    /// Whether the lines name servers that were never members. A members file, or a reconfig that has removed members, shows that an
    /// operator wants this server to be alone.
    /// </summary>
    private bool HasOutgrownMembership =>
        _settings is { Ensemble.Count: > 1, MembersFile: null } && _raft.AppliedMembership.IsAlone(_settings.Id, _raft.Identity.DiskId)
        && !context.Machine.IsReconfiguredIn(_raft.Identity.Ensemble);

    public void Update()
    {
        _mayServe = _mayServe || !HasOutgrownMembership || HasMajorityOfLines();
        if (!_mayServe && !IsWaiting)
            context.Trace.Log(LogSeverity.Warning, 0, "This server's data comes from a standalone server. It will not serve clients until "
                + "a majority of the voters in its server lines has joined it. Run quorate status for the next steps.");
        IsWaiting = !_mayServe;
    }

    private bool HasMajorityOfLines()
    {
        var voters = 0;
        var joined = 0;
        for (var i = 0; i < _settings.Ensemble.Count; i++)
        {
            var line = _settings.Ensemble[i];
            if (line.IsObserver)
                continue;
            voters++;
            if (line.Id == _settings.Id || context.Links.SenderOf(line.Id).Ensemble == _raft.Identity.Ensemble)
                joined++;
        }
        return joined >= Quorum.Majority(voters);
    }
}
