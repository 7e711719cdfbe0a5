using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using ARSoft.Tools.Net;
using ARSoft.Tools.Net.Dns;

namespace Quorate.Cli.NameServer;

/// <summary>An authoritative name server without sockets: it turns a query into its response.</summary>
/// <remarks>It resolves only the host names that instances have registered, and never a name that a caller has chosen.</remarks>
/// <param name="find">Looks up the labels before .quorate.</param>
internal sealed class DnsResponder(Func<string[], Task<(ReturnCode Code, IEnumerable<DnsTarget> Targets)>> find)
{
    /// <summary>The largest datagram, if the client accepts it. HAProxy accepts up to this size, and never asks again over TCP.</summary>
    public const int DatagramMax = 8192;

    private const int DatagramMin = 512, HeaderLength = 12, RecordLengthMin = 16;

    /// <summary>The largest query, also over TCP. Responses advertise this size with EDNS.</summary>
    private const int QueryMax = DatagramMax;

    /// <summary>A question has a type and a class after its name. A record also has a TTL, and then the length of its data.</summary>
    private const int QuestionFieldsLength = 4, RecordFieldsLength = 8;

    private const int NameMax = 255, LabelMax = 63, PointerTag = 0xc0;
    private const int AuthorityCountAt = 9, AdditionalCountAt = 11;   // the low bytes

    /// <summary>The last offset to which a compressed name can point.</summary>
    private const int PointerMax = 0x3fff;

    /// <summary>Disables caching, including negative caching, because an instance drains for only a few seconds.</summary>
    private const int Ttl = 0;

    /// <summary>HAProxy divides the weight of an SRV record by this number, and rounds up.</summary>
    private const int WeightUnit = 256;

    private readonly HostAddresses _hosts = new();

    /// <summary>Returns the response; null if the message must be ignored.</summary>
    public async Task<DnsRawPackage?> Respond(byte[] bytes, bool isDatagram)
    {
        // Ignore responses (QR bit set). Otherwise two servers could reply to each other forever.
        if (bytes.Length < HeaderLength || (bytes[2] & 0x80) != 0)
            return null;
        var query = Parse(bytes);
        var response = new DnsMessage
        {
            TransactionID = (ushort)((bytes[0] << 8) | bytes[1]),
            IsQuery = false,
            OperationCode = (OperationCode)(bytes[2] >> 3),
            IsRecursionDesired = (bytes[2] & 1) != 0,
            Questions = query?.Questions ?? [],
            EDnsOptions = query?.EDnsOptions is null ? null : new(DatagramMax),
        };
        response.ReturnCode = query switch
        {
            _ when response.OperationCode != OperationCode.Query => ReturnCode.NotImplemented,
            null => ReturnCode.FormatError,
            { EDnsOptions.Version: > 0 } => ReturnCode.BadVersion,
            _ => await Answer(query.Questions[0], response),
        };
        int accepted = query?.EDnsOptions?.UdpPayloadSize ?? 0;
        return Fit(response, isDatagram ? Math.Clamp(accepted, DatagramMin, DatagramMax) : ushort.MaxValue);
    }

    /// <summary>Parses a query with exactly one question. Returns null for anything else.</summary>
    private static DnsMessage? Parse(byte[] bytes)
    {
        if (bytes.Length > QueryMax || bytes is not [_, _, _, _, 0, 1, 0, 0, 0, <= 1, 0, <= 2, ..])
            return null;
        try
        {
            // The response echoes the name, and the library parses names that it cannot encode: overlong labels and non-ASCII bytes.
            var query = DnsMessage.Parse(WithoutRecordData(bytes));
            var labels = query.Questions[0].Name.Labels;
            var isTooLong = labels.Sum(static label => label.Length + 1) >= NameMax || labels.Any(static label => label.Length > LabelMax);
            if (isTooLong)
                return null;
            var name = bytes.AsSpan(HeaderLength, bytes.AsSpan(HeaderLength).IndexOf((byte)0));
            return Ascii.IsValid(name) ? query : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;   // The library has no exception of its own for malformed messages.
        }
    }

    /// <summary>Strips a query down to what the response needs: the header, the question, and an OPT record without options.</summary>
    /// <remarks>The library expands each compressed name in a record, so a few kilobytes of pointers would cost it a second.</remarks>
    private static byte[] WithoutRecordData(ReadOnlySpan<byte> query)
    {
        var questionEnd = EndOfName(query, HeaderLength) + QuestionFieldsLength;
        byte[] options = [];
        var at = questionEnd;
        for (var left = query[AuthorityCountAt] + query[AdditionalCountAt]; left > 0; left--)
        {
            var record = query[EndOfName(query, at)..];
            var fields = record[..RecordFieldsLength];
            var dataLength = BinaryPrimitives.ReadUInt16BigEndian(record[RecordFieldsLength..]);
            var rest = record[(RecordFieldsLength + sizeof(ushort) + dataLength)..];
            if ((RecordType)BinaryPrimitives.ReadUInt16BigEndian(fields) == RecordType.Opt)
                options = [0, .. fields, 0, 0];   // the root name, and no data
            at = query.Length - rest.Length;
        }
        byte[] kept = [.. query[..questionEnd], .. options];
        kept[AuthorityCountAt] = 0;
        kept[AdditionalCountAt] = options is [] ? (byte)0 : (byte)1;
        return kept;
    }

    /// <summary>Returns the offset after a name, without following its pointer.</summary>
    private static int EndOfName(ReadOnlySpan<byte> query, int start)
    {
        for (var at = start; at - start < NameMax; at += query[at] + 1)
        {
            if (query[at] == 0)
                return at + 1;
            if (query[at] >= PointerTag)
                return at + 2;
            if (query[at] > LabelMax)
                break;
        }
        throw new FormatException("A name or a label is too long.");
    }

    private async Task<ReturnCode> Answer(DnsQuestion question, DnsMessage response)
    {
        var name = question.Name;
        var type = question.RecordType;
        if (!name.IsEqualOrSubDomainOf(DnsZone.Origin) || question.RecordClass != RecordClass.INet
            || type is RecordType.Axfr or RecordType.Ixfr)
            return ReturnCode.Refused;
        var (code, found) = await find([.. name.Labels[..^1].Select(static label => label.ToLowerInvariant())]);
        if (code == ReturnCode.ServerFailure)
            return code;

        // Shuffle to spread load: most clients use the first record, and truncation keeps only the first ones.
        var targets = await Task.WhenAll(found.Shuffle()
            .Where(static target => AddressOf(target.Host) is not null || DnsZone.IsName(target.Host.TrimEnd('.')))
            .Select(Resolve));
        var addresses = targets.SelectMany(static target => target.Addresses).Distinct();
        var soa = new SoaRecord(DnsZone.Origin, Ttl, DnsZone.Origin, DnsZone.Origin, serialNumber: 1, 3600, 600, 86400, Ttl);
        if (type == RecordType.Srv)
            AddSrvRecords(name, targets, response);
        else if (type is RecordType.A or RecordType.Aaaa && targets.Length > 0 && !addresses.Any())
            response.AnswerRecords.Add(new CNameRecord(name, Ttl, targets[0].Name));
        else if (type == RecordType.Soa && name.LabelCount == 1)
            response.AnswerRecords.Add(soa);
        else
            response.AnswerRecords.AddRange(addresses.Select(address => RecordOf(name, address))
                .Where(record => record.RecordType == type || type == RecordType.Any));
        if (response.AnswerRecords.Count == 0)
            response.AuthorityRecords.Add(soa);
        response.IsAuthoritiveAnswer = true;
        return code;
    }

    private async Task<ResolvedTarget> Resolve(DnsTarget target)
    {
        IPAddress[] addresses = AddressOf(target.Host) is { } literal ? [literal] : await _hosts.Of(target.Host);
        // An SRV record represents one instance, so it points to one address. Sorting prefers IPv4, and keeps the choice stable.
        var ordered = addresses.OrderBy(static it => it.AddressFamily).ThenBy(static it => it.ToString(), StringComparer.Ordinal).ToArray();
        // Clients resolve SRV targets through this server, which refuses names outside .quorate. So encode the address as a name.
        var name = ordered is [var first, ..] ? DnsZone.NameOf(first) : NameOf(target.Host);
        return new(name, ordered, target.Port, target.Weight);
    }

    private static void AddSrvRecords(DomainName name, ResolvedTarget[] targets, DnsMessage response)
    {
        var listed = targets.Where(static target => target.Port >= 0).DistinctBy(static target => (target.Name, target.Port)).ToList();
        if (listed.Count == 0)
            return;
        var scale = Math.Min(WeightUnit, (double)ushort.MaxValue / listed.Max(static target => target.Weight));
        foreach (var target in listed)
        {
            var weight = (ushort)Math.Round(target.Weight * scale);
            response.AnswerRecords.Add(new SrvRecord(name, Ttl, priority: 1, weight, (ushort)target.Port, target.Name));
        }
        foreach (var host in listed.DistinctBy(static target => target.Name))
            response.AdditionalRecords.AddRange(host.Addresses.Take(1).Select(address => RecordOf(host.Name, address)));
    }

    private static IPAddress? AddressOf(string host) =>
        !IPAddress.TryParse(host, out var address) ? null : address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    private static DomainName NameOf(string host) => new(host.TrimEnd('.').Split('.'));

    private static DnsRecordBase RecordOf(DomainName name, IPAddress address) =>
        address.AddressFamily == AddressFamily.InterNetwork ? new ARecord(name, Ttl, address) : new AaaaRecord(name, Ttl, address);

    /// <summary>Encodes a response within a size limit. Drops additional records first, and then answers.</summary>
    private static DnsRawPackage Fit(DnsMessage response, int lengthMax)
    {
        KeepAnswers(lengthMax / RecordLengthMin);
        var encoded = Encode(response);
        if (encoded.Length <= Math.Min(lengthMax, PointerMax))
            return encoded;
        response.AdditionalRecords.RemoveAll(static record => record is not OptRecord);
        while ((encoded = Encode(response)).Length > lengthMax && response.AnswerRecords.Count > 0)
            KeepAnswers((int)((long)response.AnswerRecords.Count * lengthMax / encoded.Length));
        return encoded;

        void KeepAnswers(int count)
        {
            // Over TCP the flag would only make the client give up.
            response.IsTruncated |= response.AnswerRecords.Count > count && lengthMax <= DatagramMax;
            response.AnswerRecords = [.. response.AnswerRecords.Take(count)];
        }
    }

    // The library exposes its encoder only through its own server, which has no connection limit and replies to responses.
    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern DnsRawPackage Encode(DnsMessageBase message);

    private sealed record ResolvedTarget(DomainName Name, IPAddress[] Addresses, int Port, int Weight);
}
