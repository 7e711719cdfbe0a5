namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>The kinds of fault that a fault-injection run can inject. README.md in this directory describes them.</summary>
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
