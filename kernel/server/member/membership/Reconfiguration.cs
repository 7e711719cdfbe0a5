using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Computes and validates the membership that a reconfig requests. It does not check that the servers are reachable.</summary>
/// <remarks>
/// An existing member keeps its disk id, even if its role or address changes. A joining server has disk id 0. The order of the checks is
/// visible to clients, because it decides which error they get (docs/semantics.md#reconfig).
/// </remarks>
internal sealed class Reconfiguration
{
    private readonly SortedDictionary<byte, ServerSpec> _servers = [];
    private readonly bool[] _hasNewDisk = new bool[byte.MaxValue + 1];

    /// <summary>The requested members; the disk ids of joining servers are 0. Meaningless if the request was refused.</summary>
    public IReadOnlyList<ServerSpec> Servers => new List<ServerSpec>(_servers.Values);

    /// <summary>Why the reconfig was rejected, for the server log; null if there is nothing to add to the error code.</summary>
    public string? Refusal { get; private set; }

    /// <summary>Whether the reconfig asks to readmit the given member with a new disk.</summary>
    public bool HasNewDisk(ServerId id) => _hasNewDisk[id.Value];

    /// <summary>
    /// Returns the membership that results from adding or updating <paramref name="joining"/> and removing <paramref name="leaving"/>; null
    /// if it would have conflicting addresses or an invalid size.
    /// </summary>
    public static Membership? Apply(Membership now, List<ServerSpec> joining, List<Member> leaving)
    {
        var change = new Reconfiguration();
        foreach (var member in now.Members)
            if (!leaving.Contains(member))
                change._servers[member.Id.Value] = new(member, now.IsObserver(member.Id));
        foreach (var server in joining)
            change._servers[server.Member.Id.Value] = server;
        var isValid = change.FindAddressConflict() is null && change.HasValidSize(now, votersMin: 1);
        return isValid ? change.With(static server => server.Member.DiskId) : null;
    }

    /// <summary>Returns whether the request adds or removes a member, or changes a role.</summary>
    public bool ChangesMembersOrRoles(Membership now) => _servers.Count != now.Members.Count || now.Members.Exists(
        member => !_servers.TryGetValue(member.Id.Value, out var server) || server.IsObserver != now.IsObserver(member.Id));

    /// <summary>Parses and validates a reconfig request, and stores the resulting members in <c>Servers</c>.</summary>
    /// <param name="now">The current membership.</param>
    /// <param name="request">The decoded request.</param>
    /// <param name="votersMin">The smallest allowed number of voters.</param>
    public ErrorCode Read(Membership now, in ReconfigRequest request, int votersMin)
    {
        if (request.Members.IsEmpty)
        {
            foreach (var member in now.Members)
                _servers[member.Id.Value] = new(member, now.IsObserver(member.Id));
            var leaveError = Leave(Encoding.UTF8.GetString(request.Leaving));
            if (leaveError != ErrorCode.Ok)
                return leaveError;
        }
        var joining = Encoding.UTF8.GetString(request.Members.IsEmpty ? request.Joining : request.Members);
        var joinError = Join(joining, now);
        if (joinError != ErrorCode.Ok)
            return joinError;
        Refusal = FindAddressConflict();
        return Refusal is null && HasValidSize(now, votersMin) ? ErrorCode.Ok : ErrorCode.BadArguments;
    }

    /// <summary>Builds the requested membership, with the disk ids that the given function supplies.</summary>
    /// <param name="diskIdOf">Returns the disk id with which a server is added.</param>
    public Membership With(Func<ServerSpec, ulong> diskIdOf)
    {
        var (voters, observers) = (new List<Member>(), new List<Member>());
        foreach (var (_, server) in _servers)
            (server.IsObserver ? observers : voters).Add(server.Member with { DiskId = diskIdOf(server) });
        return new(voters.ToArray(), observers.ToArray());
    }

    private bool HasValidSize(Membership now, int votersMin) => Voters >= votersMin && IsWithinBounds(now);

    private int Voters => Servers.FindAll(static server => !server.IsObserver).Count;

    /// <summary>Removes members. The ids of servers that are not members are ignored.</summary>
    private ErrorCode Leave(string ids)
    {
        foreach (var text in ids.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var error = ServerSpec.ParseId(text, out var id);
            if (error != ErrorCode.Ok)
                return error;
            _servers.Remove(id.Value);
        }
        return ErrorCode.Ok;
    }

    private ErrorCode Join(string lines, Membership now)
    {
        foreach (var text in lines.Split([',', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (text.StartsWith("version=", StringComparison.Ordinal))
                continue;   // a client may send back the content of /zookeeper/config, including its version line
            if (text.EndsWith('='))
            {
                var renewError = Renew(text[..^1], now);
                if (renewError != ErrorCode.Ok)
                    return renewError;
                continue;
            }
            var error = ServerSpec.Parse(text, out var server);
            if (error != ErrorCode.Ok)
                return error;
            if (HostName.IsUnspecified(HostName.Of(server.Member.PeerAddress)))
            {
                Refusal = $"{text} has a wildcard address, which other members cannot connect to. "
                    + $"Use the address at which the other members reach server.{server.Member.Id}";
                return ErrorCode.BadArguments;
            }
            // A server that leaves and joins in one request keeps its disk id.
            var diskId = now.Find(server.Member.Id)?.DiskId ?? 0;
            var replacements = now.Find(server.Member.Id)?.Replacements ?? default;
            _servers[server.Member.Id.Value] = server with { Member = server.Member with { DiskId = diskId, Replacements = replacements } };
        }
        return ErrorCode.Ok;
    }

    /// <summary>Handles a line without addresses, such as "server.3=", which accepts a member's new disk and keeps its addresses.</summary>
    private ErrorCode Renew(string name, Membership now)
    {
        var error = ServerSpec.ParseId(name[(name.LastIndexOf('.') + 1)..], out var id);
        if (error != ErrorCode.Ok)
            return error;
        if (now.Find(id) is not { } member)
        {
            Refusal = $"server.{id} has no addresses, and is not an existing member with known addresses";
            return ErrorCode.BadArguments;
        }
        _servers[id.Value] = new(member, now.IsObserver(id));
        _hasNewDisk[id.Value] = true;
        return ErrorCode.Ok;
    }

    /// <summary>
    /// Returns an error message if two members share a peer address, or a peer address is also a client address; otherwise null. Members
    /// may share a client address, for example behind a load balancer.
    /// </summary>
    private string? FindAddressConflict()
    {
        string? conflict = null;
        var places = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var clients = new List<string>();
        foreach (var (_, server) in _servers)
        {
            if (server.Member.PeerAddress.Length == 0)
                continue;   // the cluster was moved to other hosts, and this member's new address is not known yet
            var (host, peerPort, electionPort) = Parts(server.Member.PeerAddress);
            if (!places.Add($"{host}:{peerPort}") || (electionPort != peerPort && !places.Add($"{host}:{electionPort}")))
                conflict = $"server.{server.Member.Id}={server.Member.PeerAddress} has the same port as another member on this host. "
                    + "Use a separate port for each member";
            var client = server.Member.ClientAddress;
            // For this check, a wildcard client host such as 0.0.0.0 means the host of the member's peer address.
            var clientHost = HostName.Of(client);
            if (HostName.IsUnspecified(clientHost))
                client = host + client[clientHost.Length..];
            clients.Add(client);
        }
        if (clients.Find(places.Contains) is { } both)
            conflict = $"{both} is used for both client and peer traffic. Choose a different client port";
        return conflict;
    }

    private static (string Host, string PeerPort, string ElectionPort) Parts(string address)
    {
        var election = address.LastIndexOf(':');
        var peer = election <= 0 ? -1 : address.LastIndexOf(':', election - 1);
        return peer < 0 ? (address, "", "") : (address[..peer], address[(peer + 1)..election], address[(election + 1)..]);
    }

    /// <summary>
    /// Returns whether the new membership is within the voter limit, and the intermediate joint membership fits into the superblock.
    /// </summary>
    private bool IsWithinBounds(Membership now)
    {
        var length = 0;
        foreach (var (_, server) in _servers)
            length += Membership.LengthOf(server.Member);
        foreach (var member in now.Voters)
            length += _servers.ContainsKey(member.Id.Value) ? 0 : Membership.LengthOf(member);
        return Voters <= Quorum.VotersMax && length + Membership.HeaderLength <= Membership.BytesMax;
    }
}
