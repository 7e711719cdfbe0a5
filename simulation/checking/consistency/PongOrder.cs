namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that a client without Quorate's extensions gets each pong before the replies to its later requests
/// (kernel/docs/design/requests.md#requests-after-a-ping). Auth and sasl packets are answered out of turn, as by ZooKeeper.
/// </summary>
internal sealed class PongOrder : HistoryChecker
{
    private readonly Dictionary<(int Client, int Connection), List<Operation>> _openPings = [];

    /// <inheritdoc/>
    public override void Sent(Operation operation)
    {
        if (operation is not { IsOfPlainClient: true, Request.Op: OpCode.Ping })
            return;
        var connection = (operation.Client, operation.Connection);
        if (!_openPings.TryGetValue(connection, out var pings))
            _openPings[connection] = pings = [];
        pings.Add(operation);
    }

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (!_openPings.TryGetValue((operation.Client, operation.Connection), out var pings))
            return;
        pings.Remove(operation);
        if (operation.Answer is null || operation.Request.Op is OpCode.Ping or OpCode.Auth or OpCode.Sasl)
            return;
        if (pings is [var oldest, ..] && oldest.Number < operation.Number)
            Report($"The reply to {operation} overtook the pong of {oldest}.");
    }
}
