using ARSoft.Tools.Net;
using ARSoft.Tools.Net.Dns;
using Quorate.Cli.NameServer;

namespace Quorate.Fuzz;

/// <summary>
/// Fuzzes <c>quorate dns</c> with queries over UDP and TCP. Each response must be well-formed and within the transport's size limit.
/// </summary>
internal sealed class DnsQueries : FuzzTarget
{
    /// <summary>Enough instances that a response exceeds the minimum datagram size.</summary>
    private const int Instances = 40;

    private const int DatagramMin = 512;

    private readonly Lazy<Task<DnsResponder>> _responder = new(Start);

    public override string Name => "dns";

    public override string[] Assemblies => ["quorate-fuzz.dll", "ARSoft.Tools.Net.dll"];

    public override IEnumerable<string> Words =>
        "quorate service leader addr _tcp _http _orders orders billing 0a000001".Split().Select(WithLength);

    public override IEnumerable<byte[]> Seeds() =>
    [
        Query("orders.service.quorate", RecordType.A),
        Query("orders.service.quorate", RecordType.Any, datagramBytes: 1232),
        Query("_orders._tcp.service.quorate", RecordType.Srv),
        Query("_http._tcp.orders.service.quorate", RecordType.Srv, datagramBytes: 8192),
        Query("billing.leader.quorate", RecordType.Aaaa),
        Query("0a000001.addr.quorate", RecordType.A),
        Query("quorate", RecordType.Soa),
    ];

    protected override string? Read(byte[] input) => Ask(input, isDatagram: true) ?? Ask(input, isDatagram: false);

    private string? Ask(byte[] query, bool isDatagram)
    {
        var responder = _responder.Value.GetAwaiter().GetResult();
        if (responder.Respond(query, isDatagram).GetAwaiter().GetResult() is not { } package)
            return "The query gets no response.";
        var bytes = package.ToArraySegment(includeLengthHeader: false);
        var response = DnsMessage.Parse(bytes.ToArray());
        var lengthMax = !isDatagram ? ushort.MaxValue : response.IsEDnsEnabled ? DnsResponder.DatagramMax : DatagramMin;
        Require(bytes.Count <= lengthMax, "The response is too long.");
        Require(!response.IsQuery && bytes[0] == query[0] && bytes[1] == query[1], "The response does not belong to the query.");
        return response.ReturnCode == ReturnCode.NoError ? null : $"{response.ReturnCode}";
    }

    /// <summary>
    /// Starts an in-memory server with a registered service and an election winner, and returns a DNS responder for them. The server's
    /// clock is frozen, and it runs until the process exits.
    /// </summary>
    private static async Task<DnsResponder> Start()
    {
        var ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(DateTimeOffset.UtcNow) });
        var connection = new QuorateConnection(ensemble.ConnectionString);
        var registry = new ServiceRegistry(connection);
        for (var i = 1; i <= Instances; i++)
            await registry.RegisterAsync(new() { Service = "orders", Endpoint = new($"http://10.0.0.{i}:8080"), Weight = i });
        var election = connection.Election("/billing", new() { Data = "[2001:db8::1]:9000"u8.ToArray() });
        await election.AcquireLeadershipAsync();

        var directory = new ServiceDirectory(registry, new() { ["billing"] = election }, keepsSuspects: false);
        await registry.DiscoverAsync("orders");
        while (registry.WatchServices() is (null, var changed))
            await changed;
        return new(new DnsZone(directory).Find);
    }

    private static byte[] Query(string name, RecordType type, ushort? datagramBytes = null)
    {
        byte[] header = [0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, datagramBytes is null ? (byte)0 : (byte)1];
        var labels = name.Split('.').SelectMany(static label => Encoding.ASCII.GetBytes(WithLength(label)));
        byte[] question = [.. labels, 0, 0, (byte)type, 0, (byte)RecordClass.INet];
        if (datagramBytes is not { } size)
            return [.. header, .. question];
        byte[] cookie = [0, 10, 0, 8, 1, 2, 3, 4, 5, 6, 7, 8];
        byte[] options = [0, 0, (byte)RecordType.Opt, (byte)(size >> 8), (byte)size, 0, 0, 0, 0, 0, (byte)cookie.Length, .. cookie];
        return [.. header, .. question, .. options];
    }

    private static string WithLength(string label) => $"{(char)label.Length}{label}";
}
