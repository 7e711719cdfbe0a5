using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using ARSoft.Tools.Net;
using ARSoft.Tools.Net.Dns;

namespace Quorate.Cli.NameServer;

/// <summary>An authoritative name server without sockets: it turns a query into its response.</summary>
/// <remarks>
/// It is not an open resolver: the only external host names that it looks up are those registered by service instances, never names taken
/// from a query.
/// </remarks>
/// <param name="find">Looks up the labels before .quorate. It returns the same list for as long as the targets are the same.</param>
internal sealed class DnsResponder(Func<string[], Task<(ReturnCode Code, IReadOnlyList<DnsTarget> Targets)>> find)
{
    /// <summary>
    /// The maximum size of a UDP response, for clients that advertise it with EDNS. It matches HAProxy's limit, because HAProxy does not
    /// retry a truncated response over TCP.
    /// </summary>
    public const int DatagramMax = 8192;

    private const int DatagramMin = 512, HeaderLength = 12, RecordLengthMin = 16;

    /// <summary>The maximum size of a query, over UDP or TCP. Responses advertise this size with EDNS.</summary>
    private const int QueryMax = DatagramMax;

    /// <summary>
    /// The sizes of the fixed fields after a name: type and class in a question; type, class and TTL in a resource record.
    /// </summary>
    private const int QuestionFieldsLength = 4, RecordFieldsLength = 8;

    private const int NameMax = 255, LabelMax = 63, PointerTag = 0xc0;
    // The offsets of the low bytes of NSCOUNT and ARCOUNT in the DNS header.
    private const int AuthorityCountAt = 9, AdditionalCountAt = 11;

    /// <summary>The last offset to which a compressed name can point.</summary>
    private const int PointerMax = 0x3fff;

    /// <summary>
    /// A TTL of zero disables caching, including negative caching. A stopping instance drains for only a few seconds, so cached records
    /// would send clients to it after it is gone.
    /// </summary>
    private const int Ttl = 0;

    /// <summary>
    /// The factor by which instance weights are scaled in SRV records, because HAProxy divides SRV weights by 256, rounding up.
    /// </summary>
    private const int WeightUnit = 256;

    private readonly HostAddresses _hosts = new();
    private readonly ConditionalWeakTable<IReadOnlyList<DnsTarget>, ResolvedTargets> _resolved = [];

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
        int accepted = query?.EDnsOptions?.UdpPayloadSize ?? 0;
        var lengthMax = isDatagram ? Math.Clamp(accepted, DatagramMin, DatagramMax) : ushort.MaxValue;
        // One record more than can fit makes Fit mark the response as truncated.
        var recordsMax = (lengthMax / RecordLengthMin) + 1;
        response.ReturnCode = query switch
        {
            _ when response.OperationCode != OperationCode.Query => ReturnCode.NotImplemented,
            null => ReturnCode.FormatError,
            { EDnsOptions.Version: > 0 } => ReturnCode.BadVersion,
            _ => await Answer(query.Questions[0], response, recordsMax),
        };
        return Fit(response, lengthMax);
    }

    /// <summary>Parses a query with exactly one question. Returns null for anything else.</summary>
    private static DnsMessage? Parse(byte[] bytes)
    {
        if (bytes.Length > QueryMax || bytes is not [_, _, _, _, 0, 1, 0, 0, 0, <= 1, 0, <= 2, ..])
            return null;
        try
        {
            // Reject names with overlong labels or non-ASCII bytes. The DNS library parses them, but could not encode them when the
            // response echoes the question.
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
            return null;   // Catch broadly, because the DNS library has no specific exception type for malformed messages.
        }
    }

    /// <summary>Strips a query down to what the response needs: the header, the question, and an OPT record without options.</summary>
    /// <remarks>
    /// This prevents a denial of service: the DNS library expands every compressed name in a record, so a few kilobytes of compression
    /// pointers would cost a second of CPU time.
    /// </remarks>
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
                // Rebuild the OPT record with the root name, its original fixed fields, and a data length of zero.
                options = [0, .. fields, 0, 0];
            at = query.Length - rest.Length;
        }
        byte[] kept = [.. query[..questionEnd], .. options];
        kept[AuthorityCountAt] = 0;
        kept[AdditionalCountAt] = options is [] ? (byte)0 : (byte)1;
        return kept;
    }

    /// <summary>
    /// Returns the offset just past the encoded domain name at <paramref name="start"/>, without following compression pointers.
    /// </summary>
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

    private async Task<ReturnCode> Answer(DnsQuestion question, DnsMessage response, int recordsMax)
    {
        var name = question.Name;
        var type = question.RecordType;
        if (!name.IsEqualOrSubDomainOf(DnsZone.Origin) || question.RecordClass != RecordClass.INet
            || type is RecordType.Axfr or RecordType.Ixfr)
            return ReturnCode.Refused;
        var (code, found) = await find([.. name.Labels[..^1].Select(static label => label.ToLowerInvariant())]);
        if (code == ReturnCode.ServerFailure)
            return code;

        var targets = await Resolve(found);
        var soa = new SoaRecord(DnsZone.Origin, Ttl, DnsZone.Origin, DnsZone.Origin, serialNumber: 1, 3600, 600, 86400, Ttl);
        var addresses = type switch
        {
            RecordType.A => targets.IPv4,
            RecordType.Aaaa => targets.IPv6,
            RecordType.Any => targets.Addresses,
            _ => [],
        };
        if (type == RecordType.Srv)
            AddSrvRecords(name, Sample(targets.Endpoints, recordsMax), targets.WeightMax, response);
        else if (type is RecordType.A or RecordType.Aaaa && targets is { Addresses: [], Unresolved: [_, ..] })
            response.AnswerRecords.Add(new CNameRecord(name, Ttl, Sample(targets.Unresolved, 1)[0].Name));
        else if (type == RecordType.Soa && name.LabelCount == 1)
            response.AnswerRecords.Add(soa);
        else
            response.AnswerRecords.AddRange(Sample(addresses, recordsMax).Select(address => RecordOf(name, address)));
        if (response.AnswerRecords.Count == 0)
            response.AuthorityRecords.Add(soa);
        response.IsAuthoritiveAnswer = true;
        return code;
    }

    private async Task<ResolvedTargets> Resolve(IReadOnlyList<DnsTarget> targets)
    {
        if (_resolved.TryGetValue(targets, out var known) && !known.IsStale)
            return known;
        var resolved = await ResolvedTargets.Of(targets, _hosts);
        _resolved.AddOrUpdate(targets, resolved);
        return resolved;
    }

    /// <summary>
    /// Returns up to <paramref name="count"/> random items in random order, to spread load: most clients use the first record. Unlike
    /// LINQ's Shuffle, it does not visit the other items.
    /// </summary>
    private static T[] Sample<T>(List<T> items, int count)
    {
        // A Fisher-Yates shuffle that stops early, and records only the positions that it has swapped.
        Dictionary<int, int> swapped = [];
        var sample = new T[Math.Min(count, items.Count)];
        for (var i = 0; i < sample.Length; i++)
        {
            var drawn = Random.Shared.Next(i, items.Count);
            sample[i] = items[swapped.GetValueOrDefault(drawn, drawn)];
            swapped[drawn] = swapped.GetValueOrDefault(i, i);
        }
        return sample;
    }

    private static void AddSrvRecords(DomainName name, ResolvedTarget[] targets, int weightMax, DnsMessage response)
    {
        var scale = Math.Min(WeightUnit, (double)ushort.MaxValue / weightMax);
        HashSet<IPAddress> added = [];
        foreach (var target in targets)
        {
            var host = target.Name;
            var weight = (ushort)Math.Round(target.Weight * scale);
            response.AnswerRecords.Add(new SrvRecord(name, Ttl, priority: 1, weight, (ushort)target.Port, host));
            if (target.Address is { } address && added.Add(address))
                response.AdditionalRecords.Add(RecordOf(host, address));
        }
    }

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
            // Set the truncation (TC) flag only over UDP, where it tells the client to retry over TCP. Over TCP it would make the client
            // give up.
            response.IsTruncated |= response.AnswerRecords.Count > count && lengthMax <= DatagramMax;
            response.AnswerRecords = [.. response.AnswerRecords.Take(count)];
        }
    }

    // Call the DNS library's non-public encoder directly. The only public route is the library's own server, which is unsuitable: it has no
    // connection limit, and it replies to DNS responses as if they were queries.
    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern DnsRawPackage Encode(DnsMessageBase message);
}
