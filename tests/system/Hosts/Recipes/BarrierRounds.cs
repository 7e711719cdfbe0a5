namespace Quorate.Tests.Hosts.Recipes;

/// <summary>
/// Runs participants through several rounds of a double barrier. Asserts that <c>EnterAsync</c> and <c>LeaveAsync</c> each return only
/// after every participant has called them.
/// </summary>
internal sealed class BarrierRounds(int participants, int rounds)
{
    private readonly int[] _entering = new int[rounds], _leaving = new int[rounds];

    /// <summary>Enters and leaves the barrier in every round, with the given client as one participant.</summary>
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
