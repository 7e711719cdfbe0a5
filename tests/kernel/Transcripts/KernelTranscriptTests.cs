using Quorate.Kernel;

namespace Quorate.Tests.Transcripts;

/// <summary>
/// Replays the recorded ZooKeeper conversations against an in-process server. Time is virtual, so even the scenarios that wait for a
/// session to expire are fast.
/// </summary>
public sealed class KernelTranscriptTests
{
    /// <summary>Settings equivalent to those of the ZooKeeper from which the transcripts were recorded (tickTime=500).</summary>
    internal static readonly Settings Recorded = new()
    {
        MinSessionTimeout = TimeSpan.FromMilliseconds(1000),
        MaxSessionTimeout = TimeSpan.FromMilliseconds(10_000),
        ContainerCheckInterval = TimeSpan.FromMilliseconds(500),
        ExtendedTypes = true,
        EnforceQuota = true,
        ReconfigEnabled = true,
        SuperDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=",
        FourLetterWordsAllowed = ["*"],
    };

    [Theory]
    [MemberData(nameof(TranscriptFiles.Expected), MemberType = typeof(TranscriptFiles))]
    public void The_in_process_server_reproduces_the_recorded_ZooKeeper_replies(string scenario)
    {
        using var target = new MemoryTarget(Recorded);
        Assert.Null(new Replayer(target).Replay(TranscriptFiles.Load(scenario)));
    }
}
