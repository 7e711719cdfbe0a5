using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Upgrades the cluster's disk and wire format version. An operator finalizes (commits) the upgrade on any one member, and the others adopt
/// the new version when they see it in a peer frame (docs/design/storage.md#format-versions).
/// </summary>
internal sealed class FormatUpgrade(Raft raft, HardState hardState, ITrace trace, Lifecycle lifecycle, EnsembleReporter reporter)
{
    /// <summary>Switches to the newest format version, if the latest status responses show that every member is ready for it.</summary>
    public void Commit(Effects effects)
    {
        if (!lifecycle.IsRecovered)
            return;
        var report = reporter.Report();
        if (report.UpgradeObstacles.Count > 0 || report.NewestFormat <= raft.Identity.Format)
            return;
        Adopt(report.NewestFormat, effects);
        // Every frame announces the new version. Send a query now, because an idle member might otherwise send nothing.
        reporter.Ask(effects);
    }

    /// <summary>Adopts the format version of a frame from this cluster, if it is newer. Call this before processing the frame.</summary>
    public void Follow(ServerId from, in PeerIdentity sender, Effects effects)
    {
        if (sender.Format <= raft.Identity.Format || !lifecycle.IsInEnsemble)
            return;
        var isOfEnsemble = raft.IsProvisional ? raft.Recognizes(from, sender) : sender.Ensemble == raft.Identity.Ensemble;
        if (isOfEnsemble)
            Adopt(sender.Format, effects);
    }

    private void Adopt(uint format, Effects effects)
    {
        hardState.WriteFormat(format, effects);
        raft.UseFormat(format);
        trace.Log(LogSeverity.Information, 0,
            $"An operator committed the upgrade to format version {format}. Releases without it can no longer use this data directory.");
    }
}
