using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The audit trail: reports clients' writes, successful or not, and their denied reads to the trace.</summary>
/// <remarks>
/// The member that proposed an entry reports it when it is applied, even if the client has disconnected. Each change gets its own record,
/// but a rejected request gets only one, so that an unauthorized client cannot use a multi to flood the audit log.
/// </remarks>
internal sealed class AuditTrail(ITrace trace)
{
    /// <summary>The offset of a reply's error code, after the frame length, the xid and the zxid.</summary>
    private const int ErrorAt = sizeof(int) + sizeof(int) + sizeof(long);

    /// <summary>
    /// The lengths at which user names are truncated in audit records. The limit is lower for unverified names, which any client can
    /// choose.
    /// </summary>
    private const int VerifiedLength = 256, UnverifiedLength = 64;

    /// <summary>
    /// The connections that have writes still to be applied, by session. Closed connections are kept too, because the audit records need
    /// their addresses.
    /// </summary>
    private readonly Dictionary<SessionId, Connection> _writers = [];

    /// <summary>The fields shared by all audit records of one request.</summary>
    private readonly record struct Author(string User, byte[]? Endpoint, SessionId Session, Zxid Zxid = default);

    /// <summary>
    /// Remembers a connection that has proposed a write, so that the audit record can name its client. It is kept until its writes are
    /// applied, or its session moves or ends.
    /// </summary>
    public void Proposed(Connection connection)
    {
        if (trace.SeesRequests)
            _writers[connection.Session] = connection;
    }

    /// <summary>
    /// Writes the audit records for an applied entry if this member proposed it. <paramref name="self"/> and <paramref name="diskId"/>
    /// identify this member.
    /// </summary>
    public void Applied(
        ServerId self, ulong diskId, Machine machine, in Command command, in Outcome outcome, Changes changes, ReadOnlySpan<byte> reply)
    {
        if (!trace.SeesRequests)
            return;
        var isOwn = command.Origin == self;
        var server = new Author("server", null, command.Session, outcome.Zxid);
        // Entries proposed with this member's previous disk were already reported before the disk was replaced.
        var isOfThisDisk = isOwn && command.Incarnation.DiskId == diskId;
        if (isOfThisDisk && command.Kind is CommandKind.Write or CommandKind.CloseSession)
            ReportWrite(command, outcome, reply);
        else if (isOwn && command.Kind == CommandKind.ExpireSession)
            Report(server, OpCode.CloseSession, default, outcome.Error);
        var serverDeletes = command.Kind is CommandKind.DeleteUnused or CommandKind.CloseSession or CommandKind.ExpireSession;
        if (isOwn && serverDeletes)
            for (var i = 0; i < changes.Count; i++)
                Report(server, OpCode.Delete, machine.Tree.PathAt(changes[i].Path), ErrorCode.Ok);
        if (outcome.Error == ErrorCode.Ok && command.Kind is CommandKind.Attach or CommandKind.CloseSession or CommandKind.ExpireSession)
            _writers.Remove(command.Session);
    }

    /// <summary>
    /// Reports a write that was rejected without being proposed, or a denied read. For a multiRead, only the first denied operation is
    /// reported.
    /// </summary>
    public void Read(Connection connection, OpCode op, ReadOnlySpan<byte> record, ReadOnlySpan<byte> answer)
    {
        if (!trace.SeesRequests)
            return;
        var reader = new JuteReader(answer[ErrorAt..]);
        var error = (ErrorCode)reader.Int();
        if (error == ErrorCode.NoAuth || (error != ErrorCode.Ok && Operations.Changes(op)))
            Refused(connection, op, record, error);
        else if (op == OpCode.MultiRead && error == ErrorCode.Ok)
            ReportMultiRead(connection, record, new(reader.Rest));
    }

    /// <summary>Audits a request that was rejected locally, without being proposed to the log.</summary>
    public void Refused(Connection connection, OpCode op, ReadOnlySpan<byte> record, ErrorCode error)
    {
        if (trace.SeesRequests)
            Report(AuthorOf(connection, connection.Identities), op, PathOf(op, record), error);
    }

    /// <summary>
    /// Audits an auth packet that failed or that added an identity. The audit record's path field holds the authentication scheme.
    /// </summary>
    /// <remarks>A client may put user:password in the scheme field by mistake, so the scheme is cut at the first colon.</remarks>
    public void Authenticated(Connection connection, ReadOnlySpan<byte> identities, ReadOnlySpan<byte> scheme, ErrorCode error)
    {
        if (!trace.SeesRequests)
            return;
        var colon = scheme.IndexOf(":"u8);
        var shownScheme = colon > 0 ? scheme[..colon] : scheme;
        Report(AuthorOf(connection, identities), OpCode.Auth, shownScheme, error);
    }

    /// <summary>Audits a failed SASL exchange, including the user name that the client claimed, if any.</summary>
    public void SaslFailed(Connection connection, ReadOnlySpan<byte> claimed)
    {
        if (!trace.SeesRequests)
            return;
        var author = AuthorOf(connection, connection.Identities);
        var user = new StringBuilder(author.User);
        if (!claimed.IsEmpty)
            Append(user, "unverified"u8, claimed, UnverifiedLength);
        Report(author with { User = user.ToString().TrimStart(',') }, OpCode.Auth, Schemes.Sasl, ErrorCode.AuthFailed);
    }

    private void ReportWrite(in Command command, in Outcome outcome, ReadOnlySpan<byte> reply)
    {
        // Use the session's connection only if it is the one that sent this write. There is none for an entry that was proposed before a
        // restart.
        if (_writers.TryGetValue(command.Session, out var connection) && connection.Attachment != command.Attachment)
            connection = null;
        if (connection?.Requests.LastSequence == command.Sequence)
            _writers.Remove(command.Session);
        var user = Describe(new(command.Identities), new(connection?.Login.ListedDigests));
        var author = new Author(user, connection?.Endpoint, command.Session, outcome.Zxid);
        var isDone = outcome.Error == ErrorCode.Ok;
        // For a successful create, take the path from the reply: only that path includes a sequential znode's suffix.
        var hasCreated = isDone && command.Op is OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl;
        if (command.Op == OpCode.Multi && isDone)
            ReportMulti(author, command.Body, new(reply));
        else
            Report(author, command.Op, PathOf(command.Op, hasCreated ? reply : command.Body), outcome.Error);
    }

    /// <summary>Reports each change of a multi, or the operation that made it fail.</summary>
    private void ReportMulti(in Author author, ReadOnlySpan<byte> record, MultiReply results)
    {
        var reader = new JuteReader(record);
        foreach (var result in results)
        {
            var op = MultiHeader.Read(ref reader).Op;
            var path = FirstPath(reader.Rest);   // the first field of every operation
            WriteRecords.Skip(op, ref reader);
            if (result.Op is OpCode.Error or OpCode.Check && result.Error == ErrorCode.Ok)
                continue;
            Report(author, op, result.Path.IsEmpty ? path : result.Path, result.Error);
            if (result.Op == OpCode.Error)
                return;
        }
    }

    private void ReportMultiRead(Connection connection, ReadOnlySpan<byte> record, MultiReply results)
    {
        var reader = new JuteReader(record);
        foreach (var result in results)
        {
            var op = MultiHeader.Read(ref reader).Op;
            var path = ReadRequest.Read(ref reader).Path;
            if (result is not { Op: OpCode.Error, Error: ErrorCode.NoAuth })
                continue;
            Report(AuthorOf(connection, connection.Identities), op, path, result.Error);
            return;
        }
    }

    private void Report(in Author author, OpCode op, ReadOnlySpan<byte> path, ErrorCode error) => trace.Requested(new()
    {
        Endpoint = author.Endpoint,
        User = author.User,
        Session = author.Session,
        Zxid = author.Zxid,
        Operation = op,
        Path = path,
        Error = error,
    });

    private static Author AuthorOf(Connection connection, ReadOnlySpan<byte> identities) =>
        new(Describe(new(identities), new(connection.Login.ListedDigests)), connection.Endpoint, connection.Session);

    private static string Describe(Identities identities, Identities listed)
    {
        var (verified, unverified) = (new StringBuilder(), new StringBuilder());
        var isSuper = false;
        foreach (var identity in identities)
        {
            var isDigest = identity.Scheme.SequenceEqual(Schemes.Digest);
            var name = isDigest ? identity.Id[..Math.Max(0, identity.Id.IndexOf((byte)':'))] : identity.Id;
            if (isDigest && !listed.Contains(identity.Scheme, identity.Id))
            {
                // If the list of names is too long, drop the older ones, so that an auth packet's audit record always shows the name that
                // it added.
                if (unverified.Length > UnverifiedLength)
                    unverified.Clear().Append(",…");
                Append(unverified, "unverified"u8, name, UnverifiedLength);
            }
            else if (!identity.Scheme.SequenceEqual(Schemes.Ip))
            {
                if (verified.Length > 2 * VerifiedLength)
                    verified.Clear().Append(isSuper ? ",super,…" : ",…");
                Append(verified, identity.Scheme, name, VerifiedLength);
                isSuper |= identity.Scheme.SequenceEqual("super"u8);
            }
        }
        return verified.Append(unverified).ToString().TrimStart(',');
    }

    private static void Append(StringBuilder text, ReadOnlySpan<byte> kind, ReadOnlySpan<byte> name, int lengthMax)
    {
        // Truncation may split a UTF-8 sequence, so trim the resulting replacement character.
        var shown = name.Length > lengthMax
            ? Encoding.UTF8.GetString(name[..lengthMax]).TrimEnd('\ufffd') + "…" : Encoding.UTF8.GetString(name);
        text.Append(',').Append(Encoding.UTF8.GetString(kind)).Append(name.IsEmpty ? "" : ":")
            .Append(shown.Replace("%", "%25", StringComparison.Ordinal).Replace(",", "%2C", StringComparison.Ordinal));
    }

    private static ReadOnlySpan<byte> PathOf(OpCode op, ReadOnlySpan<byte> record) => Operations.IsInternal(op)
        || op is OpCode.Multi or OpCode.MultiRead or OpCode.CloseSession or OpCode.Reconfig or OpCode.SetWatches
            ? default : FirstPath(record);

    private static ReadOnlySpan<byte> FirstPath(ReadOnlySpan<byte> record) => new JuteReader(record).Buffer(out _);
}
