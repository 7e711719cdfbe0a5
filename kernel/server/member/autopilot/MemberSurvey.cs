using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>What a server has answered to a survey.</summary>
/// <param name="DiskId">Its disk id.</param>
/// <param name="Links">The ids of the members with which it is linked, without those that it knows to run with another disk.</param>
/// <param name="Wanted">The members in its file, without disk ids; empty if it has no usable file.</param>
internal sealed record SurveyResponse(ulong DiskId, byte[] Links, Membership Wanted)
{
    public bool IsLinkedWith(ServerId member) => Links.AsSpan().Contains(member.Value);
}

/// <summary>The survey by which the autopilot of a leader learns the links of all servers, and the members that they want.</summary>
/// <remarks>
/// A query is the number of the survey (8 bytes). An answer repeats it, so that no late answer counts. Then come the number of links
/// (1 byte), their ids, and the wanted membership.
/// </remarks>
internal sealed class MemberSurvey(ServerContext context)
{
    private const int NumberBytes = sizeof(ulong), HeaderBytes = NumberBytes + 1;

    private readonly Raft _raft = context.Raft;
    private readonly SurveyResponse?[] _answers = new SurveyResponse?[byte.MaxValue + 1];
    private ulong _number;

    /// <summary>The members in the file of this server; empty if it has no usable file.</summary>
    public Membership Wanted { get; private set; } = Membership.Empty;

    /// <summary>Takes the encoded members of the file. Other bytes mean that there is no usable file.</summary>
    public void FileRead(ReadOnlySpan<byte> members)
    {
        Wanted = Membership.TryDecode(members, out var wanted) ? wanted : Membership.Empty;
        _answers[context.Settings.Id.Value] = OwnAnswer();
    }

    /// <summary>Forgets all answers, and asks the members and non-members again.</summary>
    public void Begin(Effects effects)
    {
        Array.Clear(_answers);
        _answers[context.Settings.Id.Value] = OwnAnswer();
        Span<byte> query = stackalloc byte[NumberBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(query, ++_number);
        foreach (var peer in _raft.Peers)
            if (context.IsLinked[peer.Id.Value])
                context.SendPeer(peer.Id, PeerKind.SurveyQuery, query, effects);
    }

    public void Answer(ServerId to, in PeerMessage query, Effects effects)
    {
        // Each leader has its own numbers, so the answer must be of the term of the query.
        if (query.Body.Length != NumberBytes || query.Term != _raft.Term)
            return;
        var links = OwnAnswer().Links;
        byte[] answer = [.. query.Body, (byte)links.Length, .. links, .. Wanted.Encode()];
        context.SendPeer(to, PeerKind.SurveyResponse, answer, effects);
    }

    public void AnswerReceived(ServerId from, in PeerMessage message)
    {
        var body = message.Body;
        if (body.Length < HeaderBytes || message.Term != _raft.Term || BinaryPrimitives.ReadUInt64LittleEndian(body) != _number)
            return;
        var linksEnd = HeaderBytes + body[NumberBytes];
        if (linksEnd <= body.Length && Membership.TryDecode(body[linksEnd..], out var wanted))
            _answers[from.Value] = new(message.Sender.DiskId, body[HeaderBytes..linksEnd].ToArray(), wanted);
    }

    /// <summary>Returns the answer of a server to the present survey; null if there is none from its disk.</summary>
    public SurveyResponse? AnswerOf(Member server) => _answers[server.Id.Value] is { } answer && server.Matches(answer.DiskId) ? answer : null;

    public bool Wants(Member server, Membership wanted) => wanted.Equals(AnswerOf(server)?.Wanted);

    /// <summary>Returns the members on which a majority of the voters agree; null if there is no such list.</summary>
    public Membership? FindAgreed()
    {
        foreach (var voter in _raft.Membership.Voters)
            if (AnswerOf(voter)?.Wanted is { Voters.Count: > 0 } wanted && _raft.Membership.SpareVoters(other => Wants(other, wanted)) >= 0)
                return wanted;
        return null;
    }

    private SurveyResponse OwnAnswer()
    {
        var links = new List<byte>();
        foreach (var member in _raft.Membership.Members)
            if (context.IsLinked[member.Id.Value] && !member.HasOtherDisk(context.Senders[member.Id.Value]))
                links.Add(member.Id.Value);
        return new(_raft.Identity.DiskId, links.ToArray(), Wanted);
    }
}
