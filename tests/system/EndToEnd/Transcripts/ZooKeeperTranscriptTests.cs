using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.Transcripts;

namespace Quorate.Tests.EndToEnd.Transcripts;

/// <summary>
/// Replays some transcripts on the ZooKeeper version that they were recorded from. A failure is an error of the replayer. Together the
/// transcripts use all of its features.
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
