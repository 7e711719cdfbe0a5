using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.Transcripts;

namespace Quorate.Tests.EndToEnd.Transcripts;

/// <summary>Replays every recorded ZooKeeper conversation (transcript) against a real Quorate process, over TCP and in real time.</summary>
[Slow]
public sealed class QuorateTranscriptTests(RecordedQuorateFixture fixture) : IClassFixture<RecordedQuorateFixture>
{
    [Theory]
    [MemberData(nameof(TranscriptFiles.Expected), MemberType = typeof(TranscriptFiles))]
    public async Task Over_TCP_the_server_answers_like_ZooKeeper(string scenario)
    {
        var server = await ((IServerFixture)fixture).Server();
        Assert.Null(RealTime.Replay(new TcpTarget(server.Port), TranscriptFiles.Load(scenario)));
    }
}
