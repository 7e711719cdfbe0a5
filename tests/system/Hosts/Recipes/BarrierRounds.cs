namespace Quorate.Tests.Hosts.Recipes;

/// <summary>
/// Parties that meet at a double barrier in several rounds. No party may pass before all have entered, or leave before all leave.
/// </summary>
internal sealed class BarrierRounds(int participants, int rounds)
{
    private readonly int[] _entering = new int[rounds], _leaving = new int[rounds];

    /// <summary>Takes part in all rounds as one of the parties.</summary>
    public async Task TakePart(QuorateSession client, CancellationToken cancellation)
    {
        var barrier = client.DoubleBarrier("/meet", participants);
        for (var round = 0; round < rounds; round++)
        {
            Interlocked.Increment(ref _entering[round]);
            await barrier.EnterAsync(cancellation);
            Assert.Equal(participants, Volatile.Read(ref _entering[round]));
            Interlocked.Increment(ref _leaving[round]);
            await barrier.LeaveAsync(cancellation);
            Assert.Equal(participants, Volatile.Read(ref _leaving[round]));
        }
    }
}
