using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.Transcripts;

namespace Quorate.Tests.EndToEnd.Transcripts;

/// <summary>
/// Tests the transcript replayer by replaying a subset of the transcripts against the ZooKeeper version that they were recorded from, so
/// any mismatch is a replayer bug. The subset exercises every feature of the replayer.
/// </summary>
[Slow]
public sealed class ZooKeeperTranscriptTests(RecordedZooKeeperFixture fixture) : IClassFixture<RecordedZooKeeperFixture>
{
    [Theory]
    [MemberData(nameof(TranscriptFiles.Packaged), MemberType = typeof(TranscriptFiles))]
    public async Task Transcripts_replay_without_mismatch_against_the_ZooKeeper_they_were_recorded_from(string scenario)
    {
        var server = await ((IServerFixture)fixture).Server();
        Assert.Null(RealTime.Replay(new TcpTarget(server.Port), TranscriptFiles.LoadPackaged(scenario)));
    }
}
