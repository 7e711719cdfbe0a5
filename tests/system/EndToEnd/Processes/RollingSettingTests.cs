namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>Tests how client writes are handled while a setting is changed by a rolling restart.</summary>
[Slow]
public sealed class RollingSettingTests
{
    private const int Timeout = 60_000;
    private const int MarshallingError = -5;

    /// <summary>A payload that is too large for a message between members that use the default jute.maxbuffer.</summary>
    private static readonly byte[] s_big = new byte[3 << 20];

    [Fact(Timeout = 300_000)]
    public async Task Large_requests_are_rejected_until_all_members_have_the_larger_maxbuffer()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OfQuorate();
        await trio.Start(cancel);
        var follower = trio.Others(await trio.Leader(cancel))[0];
        await Enlarge(trio, follower, cancel);

        using (var client = await RawClient.Connect(follower.Port, Timeout, cancel))
        using (var other = await RawClient.Connect(follower.Port, Timeout, cancel))
        {
            Assert.Equal(MarshallingError, (await client.Create("/big", s_big, 0, cancel)).Error);
            Assert.Equal(0, (await client.Create("/small", [], 0, cancel)).Error);
            Assert.Equal(0, (await other.Create("/other", [], 0, cancel)).Error);
        }
        await trio.Logs("Rejected a request of", trio.Others(follower), cancel);

        foreach (var member in trio.Others(follower))
            await Enlarge(trio, member, cancel);
        foreach (var member in trio.Members)
        {
            using var client = await RawClient.Connect(member.Port, Timeout, cancel);
            Assert.Equal(0, (await client.Create($"/big-{member.Port}", s_big, 0, cancel)).Error);
        }
    }

    private static async Task Enlarge(Trio trio, ServerProcess member, CancellationToken cancel)
    {
        Assert.Equal(0, await member.Terminate(cancel));
        member.Configure("jute.maxbuffer", "4194304");
        await trio.Restart(member, cancel);
    }
}
