namespace Quorate.Hosts.Embedded;

/// <summary>The status rules that detect settings and secrets that differ between members although they must match.</summary>
internal static class SettingRules
{
    private static readonly string[] OfAccess = ["quorate.closed", SettingIds.RequiredSchemes, "skipACL", "ssl.clientAuth"];

    /// <summary>Returns a problem for each setting that differs among the members that reported it.</summary>
    public static IEnumerable<Problem> Differences(IEnumerable<MemberStatus> members)
    {
        var settings =
            from member in members
            from setting in member.Host?.Settings ?? []
            where setting.Key != SettingIds.PinnedCertificate
            group (Member: member, setting.Value) by setting.Key;
        foreach (var setting in settings)
        {
            var variants = setting.GroupBy(static report => report.Value, static report => report.Member.Id).ToList();
            // Different issuers are not a problem if each member has its own certificate in the trust store, as in the setup that
            // ZooKeeper's guide describes.
            var eachHasOwnCertificate = setting.Key == SettingIds.MemberAuthority
                && variants.Count == setting.Count()
                && setting.All(static report => SettingOf(report.Member, SettingIds.PinnedCertificate) is not null);
            if (variants.Count > 1 && !eachHasOwnCertificate)
                yield return Difference(setting.Key, variants);
        }
    }

    /// <summary>Returns a problem if this member enforces a closed cluster's rules that its configuration lacks.</summary>
    public static Problem? CheckClosure(ServerStatus status) => status.Restraint is not Restraint.ClosedWithoutKey ? null
        : ProblemKinds.SettingsDiffer.At(
            status.Id,
            "The cluster is closed, but this member lacks quorate.closed=true. It still requires a verified identity.",
            "Set that key and restart it. To open the cluster, set quorate.closed=false on all members.").WhileChanging("quorate.closed");

    /// <summary>Finds the first member whose secret another does not accept. This never happens during a correct secret rotation.</summary>
    public static Problem? RefusedSecret(IReadOnlyList<MemberStatus> members)
    {
        foreach (var member in members)
        {
            if (SettingOf(member, SettingIds.OwnSecret) is not { } secret)
                continue;
            var refusing = members.FirstOrDefault(other =>
                SettingOf(other, SettingIds.AcceptedSecrets)?.Contains(secret, StringComparison.Ordinal) == false);
            if (refusing is not null)
                return ProblemKinds.SecretRejected.At(
                    member.Id,
                    $"Member {refusing.Id} does not accept member {member.Id}'s secret, so they may lose their connection.",
                    "Give all members the same quorate.peerSecretFile. "
                    + "To roll out a change to all members, see hosts/docs/operating/security.md.");
        }
        return null;
    }

    /// <summary>Returns the name of an access control setting that differs between two servers; null for none.</summary>
    public static string? FindOtherAccess(Dictionary<string, string> own, Dictionary<string, string>? other) =>
        Array.Find(OfAccess, id => Differs(id, own, other)) is { } found ? SettingIds.Describe(found).Name : null;

    /// <summary>
    /// Returns the ids of all access control settings that differ between two servers. Unlike <see cref="FindOtherAccess"/>, this includes
    /// the superuser's password, which is worth reporting but does not keep a server from being added.
    /// </summary>
    public static string[] CompareAccess(Dictionary<string, string> own, Dictionary<string, string> other) =>
        [.. OfAccess.Append(SettingIds.SuperDigest).Where(id => Differs(id, own, other))];

    /// <summary>
    /// Returns a problem for each access control setting that differs between this server and a connected one, if either is not a member.
    /// <see cref="Differences"/> compares the members.
    /// </summary>
    public static IEnumerable<Problem> CheckNonMembers(ServerStatus status, IEnumerable<AccessDifference> compared) =>
        from difference in compared
        where status.Self is null || status.Members.All(member => member.Id != difference.Server)
        from id in difference.Settings
        group difference.Server by id into servers
        select NonMemberDiffers(servers.Key, servers);

    /// <summary>
    /// Returns a problem if the address on which the given member listens for clients differs from its client address in the member list.
    /// </summary>
    public static Problem? CheckClientAddress(MemberStatus member, ServerOptions options, MemberList? list)
    {
        if (!PeerAddress.TryParse(member.Host?.Clients ?? member.Host?.SecureClients ?? "", out var open)
            || !PeerAddress.TryParse(member.ClientAddress, out var listed))
            return null;

        var line = $"server.{member.Id}";
        var hasOnlyTls = member.Host?.Clients is null;
        if (hasOnlyTls && open.Port != listed.Port)
            return ProblemKinds.ClientAddressDiffers.At(
                member.Id,
                $"The members disagree on {line} (clientPort, secureClientPort): that member listens only on TLS port {open.Port}, "
                + $"but the member list has {listed.Port}.",
                $"Remove its client address from the list: {Wording.CommandToAdd(member.Id, member.IsObserver, hasClientPort: false)}")
                .WhileChanging(line, "clientPort", "secureClientPort");
        if (hasOnlyTls || list is not { IsReconfigured: false })
            return null;

        var hostsDiffer = open.Host != listed.Host && IsSingleAddress(open.Host) && IsSingleAddress(listed.Host);
        var lineHasPort = options.Settings.Ensemble.Any(server => server.Id.Value == member.Id && server.ClientAddress is not "");
        var portsDiffer = lineHasPort && open.Port != listed.Port;
        if (!hostsDiffer && !portsDiffer)
            return null;
        return ProblemKinds.ClientAddressDiffers.At(
            member.Id,
            $"The members disagree on {line}: that member listens for clients on {open}, but the member list has {listed}.",
            "Give all members the same server lines, and restart them one at a time.").WhileChanging(line);
    }

    /// <summary>Describes how the server lines of this server differ from the member list.</summary>
    public static Problem LinesDiffer(string disagreement) => ProblemKinds.ServerLinesDiffer.With(disagreement);

    private static bool Differs(string id, Dictionary<string, string> own, Dictionary<string, string>? other) =>
        own.TryGetValue(id, out var value) && other?.GetValueOrDefault(id) is { } otherValue && value != otherValue;

    private static Problem NonMemberDiffers(string id, IEnumerable<int> servers)
    {
        var (name, keys) = SettingIds.Describe(id);
        return ProblemKinds.SettingsDiffer.With(
            $"This server and server {string.Join(", ", servers)} disagree on {name}. "
            + "Even a server that is not a member receives all data, and may admit unauthorized clients.",
            "Stop the server that is not a member, or restart it with the members' setting. "
            + $"During a rolling restart, run: quorate status --changing {keys[0]}").WhileChanging(keys);
    }

    private static bool IsSingleAddress(string host) => IPAddress.IsValid(host) && !ListenAddress.IsAny(host);

    private static string? SettingOf(MemberStatus member, string id) => member.Host?.Settings?.GetValueOrDefault(id);

    private static Problem Difference(string id, IEnumerable<IGrouping<string, int>> variants)
    {
        var (name, keys) = SettingIds.Describe(id);
        return ProblemKinds.SettingsDiffer.With(
            $"The members disagree on {name}: {string.Join("; ", variants.Select(DescribeVariant))}. As a result, "
            + "a member may admit unauthorized clients, reject requests, or be cut off by the next restart or change.",
            "Make it the same on all members. A changed file is reloaded automatically or on SIGHUP; a changed key requires a restart. "
            + $"Between restarts, run: quorate status --changing {keys[0]}").WhileChanging(keys);
    }

    private static string DescribeVariant(IGrouping<string, int> members, int index)
    {
        var value = members.Key switch
        {
            null or "" => "none",
            [SettingIds.Hashed, ..] => $"variant {index + 1}",
            _ => members.Key,
        };
        return $"{value} on member {string.Join(", ", members)}";
    }
}
