using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>A server's response to the autopilot's periodic poll.</summary>
/// <param name="DiskId">The responding server's disk id.</param>
/// <param name="Links">The ids of its connected members, excluding those known to use a different disk.</param>
/// <param name="Wanted">The membership in the server's members file, without disk ids; empty if it has no usable file.</param>
internal sealed record SurveyResponse(ulong DiskId, byte[] Links, Membership Wanted)
{
    public bool IsLinkedWith(ServerId member) => Links.AsSpan().Contains(member.Value);
}

/// <summary>
/// Lets the leader poll every server for its connected peers and the content of its members file. The autopilot plans membership changes
/// from the responses.
/// </summary>
/// <remarks>
/// A query contains the survey's sequence number (8 bytes). A response echoes it, so that responses to earlier surveys can be ignored,
/// followed by the number of connected peers (1 byte), their ids, and the desired membership.
/// </remarks>
internal sealed class MemberSurvey(Settings settings, Raft raft, LinkTable links)
{
    private const int NumberBytes = sizeof(ulong), HeaderBytes = NumberBytes + 1;

    private readonly SurveyResponse?[] _responses = new SurveyResponse?[byte.MaxValue + 1];
    private ulong _number;

    /// <summary>The desired membership according to this server's members file; empty if there is no usable file.</summary>
    public Membership Wanted { get; private set; } = Membership.Empty;

    /// <summary>Sets the desired members from the encoded members file. Undecodable bytes mean that there is no usable file.</summary>
    public void FileRead(ReadOnlySpan<byte> members)
    {
        Wanted = Membership.TryDecode(members, out var wanted) ? wanted : Membership.Empty;
        _responses[settings.Id.Value] = OwnResponse();
    }

    /// <summary>Starts a new survey: discards earlier responses and queries all connected peers, including non-members.</summary>
    public void Begin(Effects effects)
    {
        Array.Clear(_responses);
        _responses[settings.Id.Value] = OwnResponse();
        Span<byte> query = stackalloc byte[NumberBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(query, ++_number);
        foreach (var peer in raft.Peers)
            if (links.IsUp(peer.Id))
                links.Send(peer.Id, PeerKind.SurveyQuery, query, effects);
    }

    public void Respond(ServerId to, in PeerMessage query, Effects effects)
    {
        // Survey numbers are unique only per leader, so respond only in the query's term.
        if (query.Body.Length != NumberBytes || query.Term != raft.Term)
            return;
        var linked = OwnResponse().Links;
        byte[] response = [.. query.Body, (byte)linked.Length, .. linked, .. Wanted.Encode()];
        links.Send(to, PeerKind.SurveyResponse, response, effects);
    }

    public void ResponseReceived(ServerId from, in PeerMessage message)
    {
        var body = message.Body;
        if (body.Length < HeaderBytes || message.Term != raft.Term || BinaryPrimitives.ReadUInt64LittleEndian(body) != _number)
            return;
        var linksEnd = HeaderBytes + body[NumberBytes];
        if (linksEnd <= body.Length && Membership.TryDecode(body[linksEnd..], out var wanted))
            _responses[from.Value] = new(message.Sender.DiskId, body[HeaderBytes..linksEnd].ToArray(), wanted);
    }

    /// <summary>
    /// Returns the given server's response to the current survey; null if it has not responded, or has done so with a different disk id.
    /// </summary>
    public SurveyResponse? ResponseOf(Member server) =>
        _responses[server.Id.Value] is { } response && server.Matches(response.DiskId) ? response : null;

    public bool Wants(Member server, Membership wanted) => wanted.Equals(ResponseOf(server)?.Wanted);

    /// <summary>Returns the desired membership that a majority of the voters have in their members files; null if there is none.</summary>
    public Membership? FindAgreed()
    {
        foreach (var voter in raft.Membership.Voters)
            if (ResponseOf(voter)?.Wanted is { Voters.Count: > 0 } wanted && IsWantedByMajority(wanted))
                return wanted;
        return null;
    }

    private bool IsWantedByMajority(Membership wanted) => raft.Membership.SpareVoters(voter => Wants(voter, wanted)) >= 0;

    private SurveyResponse OwnResponse()
    {
        var linked = new List<byte>();
        foreach (var member in raft.Membership.Members)
            if (links.IsUp(member.Id) && !member.HasOtherDisk(links.SenderOf(member.Id)))
                linked.Add(member.Id.Value);
        return new(raft.Identity.DiskId, linked.ToArray(), Wanted);
    }
}
