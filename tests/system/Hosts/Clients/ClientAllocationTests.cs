using Quorate.Tests.EndToEnd.Foreign;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests that a pipelined <c>GetDataAsync</c> allocates nothing but the returned byte array. The server runs in a separate process, so the
/// test can count the allocations of all threads in this one.
/// </summary>
[Slow]
[Collection("alone")]
public sealed class ClientAllocationTests(QuorateFixture fixture) : IClassFixture<QuorateFixture>
{
    private const int Loops = 10, Gets = 5_000, DataBytes = 1000;

    /// <summary>The heap size of the byte array that a read returns: the data plus 24 bytes of array overhead.</summary>
    private const int ReturnedBytes = DataBytes + 24;

    private const double BytesMax = ReturnedBytes + 0.5;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_pipelined_get_allocates_the_returned_data_and_nothing_else(bool withToken)
    {
        var server = await ((IServerFixture)fixture).Server();
        await using var client = await QuorateSession.ConnectAsync(server.Endpoint, Cancel);
        var path = (await client.CreateAsync("/get-", new byte[DataBytes], ZnodeKind.EphemeralSequential, cancellationToken: Cancel)).Path;
        using var source = new CancellationTokenSource();
        var token = withToken ? source.Token : CancellationToken.None;
        var perGet = new List<double>();
        for (var round = 0; round < 8 && perGet.All(static bytes => bytes > BytesMax); round++)
        {
            // Measure several rounds and keep the minimum. JIT recompilation and queue growth add noise to some rounds, whereas a real
            // per-call allocation shows up in all of them.
            var before = GC.GetTotalAllocatedBytes(precise: true);
            await Task.WhenAll(Enumerable.Range(0, Loops).Select(_ => Task.Run(() => Loop(client, path, token), Cancel)));
            perGet.Add((double)(GC.GetTotalAllocatedBytes(precise: true) - before) / (Loops * Gets));
        }
        Assert.InRange(perGet.Min(), ReturnedBytes, BytesMax);
    }

    private static async Task Loop(QuorateSession client, string path, CancellationToken token)
    {
        for (var i = 0; i < Gets; i++)
            if ((await client.GetDataAsync(path, token)).Data.Length != DataBytes)
                Assert.Fail("other data than were written");
    }
}
