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
    public async Task The_recorded_server_still_answers_as_recorded(string scenario)
    {
        var server = await ((IServerFixture)fixture).Server();
        Assert.Null(RealTime.Replay(new TcpTarget(server.Port), TranscriptFiles.LoadPackaged(scenario)));
    }
}
