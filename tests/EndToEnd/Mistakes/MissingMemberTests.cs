namespace Quorate.Tests.Mistakes;

/// <summary>The most common mistake. It is the one that the short run tests.</summary>
public sealed class MissingMemberTests : IAsyncDisposable
{
    private readonly LiteralOperator _operator = new();

    public ValueTask DisposeAsync() => _operator.DisposeAsync();

    [Fact]
    public async Task A_member_is_not_started()
    {
        await _operator[1].Start();
        await _operator[2].Start();
        await _operator.Recovers(at: 1, "start");
    }
}
