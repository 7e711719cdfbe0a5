using System.Text.Json;
using System.Text.Json.Serialization;

namespace Quorate;

/// <summary>The JSON in the znode of a silo.</summary>
internal sealed record SiloRow(
    string Address, SiloStatus Status, int ProxyPort, string HostName, string SiloName, string? RoleName, int UpdateZone, int FaultZone,
    DateTime StartTime, DateTime AliveTime, SiloRow.Vote[] Suspectors)
{
    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web) { Converters = { new JsonStringEnumConverter() } };

    public static byte[] Encode(MembershipEntry silo) => JsonSerializer.SerializeToUtf8Bytes(
        new SiloRow(
            silo.SiloAddress.ToParsableString(), silo.Status, silo.ProxyPort, silo.HostName, silo.SiloName, silo.RoleName, silo.UpdateZone,
            silo.FaultZone, silo.StartTime, silo.IAmAliveTime,
            [.. (silo.SuspectTimes ?? []).Select(static vote => new Vote(vote.Item1.ToParsableString(), vote.Item2))]),
        Json);

    /// <summary>
    /// Decodes a membership row. Its <c>IAmAliveTime</c> is the later of the row's own timestamp and the given heartbeat, because another
    /// silo may have rewritten the row with a stale timestamp.
    /// </summary>
    public static MembershipEntry Decode(byte[] data, DateTime heartbeat)
    {
        var row = JsonSerializer.Deserialize<SiloRow>(data, Json)!;
        return new()
        {
            SiloAddress = SiloAddress.FromParsableString(row.Address),
            Status = row.Status,
            ProxyPort = row.ProxyPort,
            HostName = row.HostName,
            SiloName = row.SiloName,
            RoleName = row.RoleName,
            UpdateZone = row.UpdateZone,
            FaultZone = row.FaultZone,
            StartTime = row.StartTime,
            IAmAliveTime = heartbeat > row.AliveTime ? heartbeat : row.AliveTime,
            SuspectTimes = [.. row.Suspectors.Select(static vote => Tuple.Create(SiloAddress.FromParsableString(vote.Silo), vote.Time))],
        };
    }

    internal sealed record Vote(string Silo, DateTime Time);
}
