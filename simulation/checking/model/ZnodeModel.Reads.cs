namespace Quorate.Simulation.Checking;

/// <summary>
/// The part of the model that answers reads, as of any zxid. It checks for errors in the same order as ZooKeeper
/// (kernel/docs/semantics.md#order-of-checks).
/// </summary>
internal sealed partial class ZnodeModel
{
    /// <summary>Returns the expected reply to the given read at the given zxid, or null if the model does not predict this reply.</summary>
    /// <param name="request">The read request.</param>
    /// <param name="at">The zxid in the header of the reply.</param>
    /// <param name="session">The session whose znodes getEphemerals returns.</param>
    /// <param name="proofs">The authenticated identities of the connection.</param>
    /// <param name="rules">The settings and limits of the servers.</param>
    public Answer? Read(Request request, Zxid at, SessionId session, IReadOnlyList<ProvenIdentity> proofs, ServiceRules rules) =>
        request switch
        {
            Request.Malformed malformed => new(malformed.Error, at),
            Request.Sync => new(ErrorCode.Ok, at) { Path = Echoed(request.Path) },
            Request.MultiRead reads => ReadAll(reads, at, proofs, rules),
            Request.Read { Op: OpCode.Exists } when request.Path.Contains('\0') => new(ErrorCode.BadArguments, at),
            Request.Read { Op: OpCode.GetEphemerals } read => Limited(Ephemerals(read, at, session), rules),
            Request.Read { Path: not PathRules.Config } read => Limited(Look(read, at, proofs, rules.Settings.SkipAcl), rules),
            Request.AddWatch or Request.SetWatches or { Op: OpCode.Ping } => new(ErrorCode.Ok, at),
            { Op: OpCode.WhoAmI } => new(ErrorCode.Ok, at) { Names = [.. proofs.Select(Shown).Order(StringComparer.Ordinal)] },
            _ => null,
        };

    private static string Shown(ProvenIdentity proof) => $"{proof.Scheme}:{(proof.Scheme == "digest" ? proof.Id.Split(':')[0] : proof.Id)}";

    /// <summary>
    /// Returns the given string as the client decodes it after the server has echoed it. The server encodes each surrogate as three bytes
    /// that are invalid UTF-8, so the client sees three replacement characters.
    /// </summary>
    private static string Echoed(string text) => text.AsSpan().ContainsAnyInRange('\ud800', '\udfff')
        ? string.Concat(text.Select(static unit => char.IsSurrogate(unit) ? "\ufffd\ufffd\ufffd" : unit.ToString()))
        : text;

    private static Answer Limited(Answer answer, ServiceRules rules) =>
        answer.Names is { Count: > 0 } names && BytesOf(names) > rules.Limits.ListBytes ? new(ErrorCode.SystemError, answer.Zxid) : answer;

    private static int BytesOf(IReadOnlyList<string> names) => sizeof(int) + names.Sum(static name => sizeof(int) + Utf8(name));

    private Answer Look(Request.Read read, Zxid at, IReadOnlyList<ProvenIdentity> proofs, bool skipAcl)
    {
        if (Find(read.Path, at) is not { } znode)
            return new(ErrorCode.NoNode, at);
        var needed = read.Op == OpCode.GetAcl ? Permissions.Read | Permissions.Admin : Permissions.Read;
        if (!AccessRules.Allows(znode.Acl, needed, proofs, skipAcl))
            return new(ErrorCode.NoAuth, at);
        return read.Op switch
        {
            OpCode.Exists => new(ErrorCode.Ok, at) { Stat = znode.Stat },
            OpCode.GetData => new(ErrorCode.Ok, at) { Stat = znode.Stat, Data = znode.Data },
            OpCode.GetChildren => new(ErrorCode.Ok, at) { Names = znode.Children },
            OpCode.GetChildren2 => new(ErrorCode.Ok, at) { Stat = znode.Stat, Names = znode.Children },
            OpCode.GetAllChildrenNumber => new(ErrorCode.Ok, at) { Count = Descendants(read.Path, znode, at) },
            OpCode.GetAcl => new(ErrorCode.Ok, at)
            {
                Stat = znode.Stat,
                Acl = AccessRules.Allows(znode.Acl, Permissions.Admin, proofs, skipAcl) ? znode.Acl : AccessRules.Masked(znode.Acl),
            },
            _ => new(ErrorCode.Unimplemented, at),
        };
    }

    private Answer? ReadAll(Request.MultiRead reads, Zxid at, IReadOnlyList<ProvenIdentity> proofs, ServiceRules rules)
    {
        const int HeaderBytes = 9, StatBytes = 68;
        var (parts, bytes) = (new List<Answer>(reads.Parts.Count), 0);
        foreach (var read in reads.Parts)
        {
            if (read.Path == PathRules.Config)
                return null;
            var part = bytes > rules.Limits.MultiReadBytes
                ? new(ErrorCode.SystemError, at)
                : Limited(Look(read, at, proofs, rules.Settings.SkipAcl), rules);
            bytes += HeaderBytes + (part.Names is { } names ? BytesOf(names) : sizeof(int) + (part.Stat?.DataLength + StatBytes ?? 0));
            parts.Add(part);
        }
        return new(ErrorCode.Ok, at) { Parts = parts };
    }

    private Answer Ephemerals(Request.Read read, Zxid at, SessionId session)
    {
        var prefix = string.IsNullOrWhiteSpace(read.Path) ? PathRules.Root : read.Path;
        var all = FindSession(session, at)?.Ephemerals ?? Znode.NoNames;
        return new(ErrorCode.Ok, at) { Names = [.. all.Where(path => path.StartsWith(prefix, StringComparison.Ordinal))] };
    }

    private int Descendants(string path, Znode znode, Zxid at)
    {
        var count = znode.Children.Count;
        foreach (var name in znode.Children)
            if (PathRules.Child(path.Length == 0 ? PathRules.Root : path, name) is var child && Find(child, at) is { } below)
                count += Descendants(child, below, at);
        return count;
    }
}
