namespace Quorate.Fuzz;

/// <summary>
/// Fuzzes the client protocol with four clients of one server. The first byte of each input record selects the client and its action.
/// </summary>
internal sealed class ClientFrames : FuzzTarget
{
    private const int Clients = 4;

    private enum ClientAction
    {
        /// <summary>Sends the record as a request in a session.</summary>
        Request,
        /// <summary>Opens another connection, and sends the bytes of the record unchanged.</summary>
        Open,
        Close,
        /// <summary>Advances the clock by 20 ms times the value of the record's last byte.</summary>
        Wait,
        Snapshot,
    }

    public override string Name => "client";

    public override IEnumerable<string> Words =>
        [.. base.Words, .. "conf cons crst dirs dump envi hash isro mntr ruok srst srvr stat wchc wchp wchs".Split()];

    public override IEnumerable<byte[]> Seeds()
    {
        foreach (var requests in Conversations.All)
            yield return Records.Join(
            [
                .. requests.Select(static request => Record(ClientAction.Request, request)),
                Record(ClientAction.Wait, [90]),
                Record(ClientAction.Snapshot, []),
            ]);
        yield return Records.Join(
        [
            Record(ClientAction.Open, SmallServers.Framed(RequestFrames.Connect())),
            Record(ClientAction.Request, RequestFrames.Read(1, OpCode.GetChildren, "/", watch: true)),
            Record(ClientAction.Open, [.. "mntr"u8], client: 1),
            Record(ClientAction.Open, [.. "wchp"u8], client: 2),
            Record(ClientAction.Close, []),
        ]);
    }

    protected override string? Read(byte[] input)
    {
        using var ensemble = SmallServers.Start();
        var member = ensemble.Members[0];
        var connections = new MemoryConnection?[Clients];
        foreach (var record in Records.Split(input).Where(static record => record.Length > 0))
        {
            ref var connection = ref connections[record[0] % Clients];
            switch ((ClientAction)(record[0] / Clients))
            {
                case ClientAction.Open:
                    connection = member.Connect();
                    connection.Send(record.AsSpan(1));
                    break;
                case ClientAction.Close:
                    connection?.Close();
                    break;
                case ClientAction.Wait:
                    ensemble.Advance(TimeSpan.FromMilliseconds(20 * record[^1]));
                    break;
                case ClientAction.Snapshot:
                    member.Ask(OperatorRequest.Snapshot);
                    break;
                default:
                    if (connection is not { IsClosed: false })
                        connection = SmallServers.Connect(member);
                    connection.Send(SmallServers.Framed(record.AsSpan(1)));
                    break;
            }
        }
        SmallServers.Exercise(ensemble);
        return null;
    }

    private static byte[] Record(ClientAction action, byte[] bytes, int client = 0) => [(byte)((int)action * Clients + client), .. bytes];
}
