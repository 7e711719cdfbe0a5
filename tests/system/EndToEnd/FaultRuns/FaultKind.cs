namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>The faults of a run. README.md in this folder describes them.</summary>
internal enum FaultKind
{
    Kill,
    Pause,
    CutLinks,
    SlowLinks,
    FullDisk,
    FailingDisk,
    HangingDisk,
    SlowDisk,
    PowerLoss,
    Reconfig,
    RollingRestart,
    Overload,
}
