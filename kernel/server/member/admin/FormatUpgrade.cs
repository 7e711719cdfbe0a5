using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// The change to a newer format version. An operator commits it on any member, and the others learn it from the frames of that member
/// (docs/design/storage.md#format-versions).
/// </summary>
internal sealed class FormatUpgrade(Raft raft, HardState hardState, ITrace trace, Lifecycle lifecycle, EnsembleReporter reporter)
{
    /// <summary>Changes to the newest version, if the last responses of all members allow it.</summary>
    public void Commit(Effects effects)
    {
        if (!lifecycle.IsRecovered)
            return;
        var report = reporter.Report();
        if (report.UpgradeObstacles.Count > 0 || report.NewestFormat <= raft.Identity.Format)
            return;
        Adopt(report.NewestFormat, effects);
        reporter.Ask(effects);   // any frame tells the others, but an idle member may send none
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
