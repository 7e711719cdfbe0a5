using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>A member in ZooKeeper's notation: server.N=host:peerPort:electionPort[:role][;[address:]clientPort].</summary>
/// <param name="Member">The id and the addresses. The notation has no disk id.</param>
/// <param name="IsObserver">Whether the member is an observer.</param>
internal readonly record struct ServerSpec(Member Member, bool IsObserver)
{
    private const string Prefix = "server.";
    private const string AnyAddress = "0.0.0.0";

    /// <summary>Parses a line of a reconfig request.</summary>
    /// <returns>Ok; MarshallingError if the id is not a number; BadArguments if the line is otherwise malformed.</returns>
    public static ErrorCode Parse(string text, out ServerSpec spec)
    {
        spec = default;
        var equals = text.IndexOf('=', StringComparison.Ordinal);
        if (equals < 0)
            return ErrorCode.BadArguments;
        var key = text[..equals].Trim();
        var dot = key.LastIndexOf('.');
        var error = ParseId(key[(dot + 1)..], out var id);
        if (error != ErrorCode.Ok)
            return error;
        var sides = text[(equals + 1)..].Trim().Split(';');
        if (key[..(dot + 1)] != Prefix || sides.Length > 2 || !TryParseMember(sides[0], out var peer, out var isObserver))
            return ErrorCode.BadArguments;
        var client = "";
        if (sides.Length == 2 && !TryParseClient(sides[1], out client))
            return ErrorCode.BadArguments;
        spec = new(new(id, peer, client), isObserver);
        return ErrorCode.Ok;
    }

    /// <summary>Parses the id of a member, from 1 to 255.</summary>
    /// <returns>Ok; MarshallingError if the id is not a number; BadArguments if it is out of range.</returns>
    public static ErrorCode ParseId(string text, out ServerId id)
    {
        id = default;
        if (!long.TryParse(text.Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
            return ErrorCode.MarshallingError;
        if (number is < 1 or > byte.MaxValue)
            return ErrorCode.BadArguments;
        id = new((byte)number);
        return ErrorCode.Ok;
    }

    /// <summary>
    /// Formats a membership as the <c>server.N</c> lines of /zookeeper/config, sorted by id, each with its role and a newline. Client
    /// addresses are included only if every member has one, because Curator replaces its connection string with the addresses that it finds
    /// there, even if they are incomplete.
    /// </summary>
    public static byte[] Lines(Membership membership)
    {
        var text = new StringBuilder();
        var hasClientAddresses = !membership.Members.Exists(static member => member.ClientAddress.Length == 0);
        foreach (var member in membership.Members)
        {
            if (member.PeerAddress.Length == 0)
                continue;   // a single server may have no address, and so may a member after the cluster was moved
            text.Append(Prefix).Append(member.Id).Append('=').Append(member.PeerAddress);
            text.Append(membership.IsObserver(member.Id) ? ":observer" : ":participant");
            if (hasClientAddresses)
                text.Append(';').Append(member.ClientAddress);
            text.Append('\n');
        }
        return Encoding.UTF8.GetBytes(text.ToString());
    }

    /// <summary>Parses host:peerPort:electionPort with an optional role after it.</summary>
    private static bool TryParseMember(string text, out string address, out bool isObserver)
    {
        address = "";
        isObserver = false;
        if (!TryFields(text, out var host, out var rest) || rest.Length is < 2 or > 3 || !IsPort(rest[0]) || !IsPort(rest[1]))
            return false;
        if (rest.Length == 3)
        {
            isObserver = rest[2].Equals("observer", StringComparison.OrdinalIgnoreCase);
            if (!isObserver && !rest[2].Equals("participant", StringComparison.OrdinalIgnoreCase))
                return false;
        }
        address = $"{host}:{rest[0]}:{rest[1]}";
        return true;
    }

    /// <summary>Parses [address:]clientPort.</summary>
    private static bool TryParseClient(string text, out string address)
    {
        address = $"{AnyAddress}:{text.Trim()}";
        if (IsPort(text.Trim()))
            return true;
        if (!TryFields(text, out var host, out var rest) || rest.Length != 1 || !IsPort(rest[0]))
            return false;
        address = $"{host}:{rest[0]}";
        return true;
    }

    /// <summary>Splits an address at its colons into the host and the remaining fields. An IPv6 host must be in brackets.</summary>
    private static bool TryFields(string text, out string host, out string[] rest)
    {
        text = text.Trim();
        var end = text.StartsWith('[') ? text.IndexOf(']', StringComparison.Ordinal) + 1 : text.IndexOf(':', StringComparison.Ordinal);
        host = "";
        rest = [];
        if (end <= 0 || end >= text.Length || text[end] != ':')
            return false;
        host = text[..end];
        rest = text[(end + 1)..].Split(':');
        return true;
    }

    private static bool IsPort(string text) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0;
}
