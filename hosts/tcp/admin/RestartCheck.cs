using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Kernel.Consensus;

namespace Quorate.Hosts.Tcp;

/// <summary>The comparison of a running server with the configuration that its next start would read.</summary>
internal sealed class RestartCheck(ServerOptions now, ServerOptions next, MemberList? list)
{
    /// <summary>Reads the certificates and secrets, as a server does at its start.</summary>
    public static void ReadSecurityFiles(ServerOptions options)
    {
        _ = options.Tls is null ? null : new TlsAcceptor(options.Tls, options.Settings.HandshakeTimeout, 1, NullLogger.Instance);
        _ = options.Sasl is null ? null : SaslAccounts.Read(options.Sasl);
        _ = options.DigestFile is null ? null : DigestFile.Read(options.DigestFile, options.Settings.DigestAlgorithm);
        _ = options.Peers?.SecretFile is null ? null : PeerSecrets.Read(options.Peers.SecretFile);
        _ = options.Peers?.Tls is null ? null : new PeerTls(options.Peers.Tls, options.Peers.VerifyHostNames);
    }

    /// <summary>Reads the configuration again, and returns why a restart would refuse it, or null. It may block.</summary>
    /// <remarks>The check gets the new options, and throws a <see cref="StartRefusedException"/> if they do not fit the data.</remarks>
    public static string? FindRefusal(ServerOptions options, Action<ServerOptions> check)
    {
        try
        {
            if (options.ReadAgain?.Invoke() is not { } next)
                return null;
            // Reading a JAAS file would replace the Kerberos keys of this process.
            ReadSecurityFiles(next with { Sasl = null });
            if (next.Sasl is { } sasl)
                SaslAccounts.Check(sasl);
            check(next);
            return null;
        }
        catch (Exception e) when (e is StartRefusedException or IOException or UnauthorizedAccessException)
        {
            return e is StartRefusedException
                ? $"A restart of this server would fail, or leave it unreachable. Correct this first: {e.Message}"
                : $"The configuration could not be checked, so a restart may fail: {e.Message} Check its files and the working folder.";
        }
    }

    /// <summary>Returns whether a restart would read a value from other files, in another way, or not at all. It may block.</summary>
    public static bool IsSuperseded(Reloadable value, ServerOptions options)
    {
        try
        {
            return options.ReadAgain is { } read && !Equals(SourceIn(options), SourceIn(read()));
        }
        catch (Exception)   // no edit of the configuration may end the watch over the files, or the process
        {
            return false;
        }

        object? SourceIn(ServerOptions it) => value switch
        {
            Reloadable<TlsCertificates> { Current.TrustKey: PeerTls.TrustStoreKey } => (SourceOf(it.Peers?.Tls), it.Peers?.VerifyHostNames),
            Reloadable<TlsCertificates> => SourceOf(it.Tls),
            Reloadable<PeerSecrets> => it.Peers?.SecretFile,
            Reloadable<SaslAccounts> => (it.Sasl?.JaasFile, it.Sasl?.Section),
            _ => (it.DigestFile, it.Settings.DigestAlgorithm),
        };
    }

    /// <summary>Checks that the configuration fits the machine, the member list and the links, if any. It may block.</summary>
    /// <returns>The problem that its peer port would leave an address that members use, which may be planned; otherwise null.</returns>
    /// <exception cref="StartRefusedException">The server would not start, or the other members would refuse it.</exception>
    public string? Verify(PeerLinks? links, params IEnumerable<MemberStatus> others)
    {
        if (next.Peers is null && next.DataDir == now.DataDir
            && list?.Members.Any(it => !it.IsObserver && it.Id != now.Settings.Id) == true)
            throw new StartRefusedException(Diagnosis.LacksLines(now.DataDir));
        if (next.Settings.Id != now.Settings.Id && list?.Members.Any(it => it.Id == now.Settings.Id) == true)
            throw new StartRefusedException($"Its data are those of member {now.Settings.Id}, and it would have the id {next.Settings.Id}. "
                + "Keep the id in its server line and its myid; ids may have gaps. Without a server line, the id is 1.");
        VerifyFolders();
        var changed = VerifyAddresses(hasRemoteMembers: links?.HasRemote == true);
        if (links is null || now.Peers is not { } before || next.Peers is not { } after)
            return null;
        VerifyCredentials(links, before, after, others);
        // No probe shows this: a line with 0.0.0.0 has no address, and a server that listens on all addresses answers at each.
        var (held, port) = (MemberListPorts.Peers(now, list).Port, Array.Find(changed, MemberListPorts.Peers(next, list).IsSameAs));
        return port is not null
            && links.ReachedAt.FirstOrDefault(it => port.Port != held || (port.Host is not null && !port.Found.Contains(it))) is { } used
            ? $"After a restart, this server would no longer listen at {new IPEndPoint(used, held)}, where other members reach it, but at "
                + $"{port}. Undo the change. If it is to move there: quorate status --changing server.{now.Settings.Id}" : null;
    }

    /// <summary>Returns the server lines with new addresses that a restart would use. After a reconfig, it uses none.</summary>
    public IEnumerable<EnsembleMember> LinesToProbe(Func<ServerId, bool> isLinked) =>
        from line in list is { IsReconfigured: false } ? next.Settings.Ensemble : []
        where line.PeerAddress is not ""
        let isChanged = !HasAddress(now.Settings.Ensemble, line)
        where line.Id != now.Settings.Id ? isChanged && isLinked(line.Id)
            // A server that listens on all addresses does not notice a wrong host. As a leader, it would put it into the list.
            : !HasAddress(list!.Members, line) && (isChanged || next.Peers?.Listen.Host is null)
        select line;

    /// <summary>Describes a server line that has changed since the start, and at whose address the running member is not.</summary>
    public string Misleading(EnsembleMember line, string why) =>
        $"The changed line server.{line.Id} does not lead to that member, so a restart may cut this server off ({line.PeerAddress}: "
        + $"{why}). Correct the line. If that member is to move there, restart it first" + (line.Id == now.Settings.Id
            ? $": quorate status --changing server.{line.Id}" : ". With TLS, it needs a certificate for both of its hosts.");

    /// <summary>Describes each way in which clients would lose a port. One must not hide another, since --changing can exempt it.</summary>
    public IEnumerable<string> LostClientPorts(bool hasRemoteMembers) =>
        Losses(MemberListPorts.Clients(now, list), MemberListPorts.Clients(next, list), "clientPort", hasRemoteMembers)
            .Concat(Losses(now.SecureClients, next.SecureClients, "secureClientPort", hasRemoteMembers));

    private static IEnumerable<string> Losses(ListenAddress? now, ListenAddress? next, string key, bool hasRemoteMembers)
    {
        if (now is not null && now.Port != next?.Port)
            yield return $"After a restart, clients could no longer use port {now.Port} of this member. Undo the change. If the clients "
                + $"are prepared for it: quorate status --changing {next?.Line ?? key}";
        if (now is not null && hasRemoteMembers && !HostName.IsLoopback(now.Host ?? "") && HostName.IsLoopback(next?.Host ?? ""))
            yield return "After a restart, a port for clients would listen only on loopback, and clients on other machines could not "
                + $"connect. Undo the change of its host. If you make it on all members: quorate status --changing {key}Address";
    }

    /// <summary>Returns the settings that decide which certificates are read, and whether they can be used. Compare by Equals.</summary>
    private static object? SourceOf(TlsOptions? it) => it is null ? null : (it.KeyStore, it.KeyStorePassword, it.KeyStorePasswordFile,
        it.TrustStore, it.TrustStorePassword, it.TrustStorePasswordFile, it.CheckRevocation, it.Protocols,
        OperatingSystem.IsWindows() ? "" : string.Join(',', it.CipherSuites?.AllowedCipherSuites ?? []));

    private static bool HasAddress(IEnumerable<EnsembleMember> members, EnsembleMember line) =>
        members.Any(it => it.Id == line.Id && it.PeerAddress == line.PeerAddress);

    private void VerifyFolders()
    {
        foreach (var (used, named) in Folders(now).Zip(Folders(next)))
            if (named != used && (FileStatus.Of(named) is not { } folder || folder.Identity != FileStatus.Of(used)?.Identity))
                throw new StartRefusedException($"It writes to {used}, and would look for those files in {named}. A copy there would "
                    + "lack the last writes. Undo the change. To move files, stop the server before you copy them and change the key.");
        if (next.Settings.SegmentBytes is var segment && segment > now.Settings.SegmentBytes
            && FolderAccess.FreeBytes(Folders(now)[1]) is { } free && free < 2 * segment)
            throw new StartRefusedException($"The journal needs room for two segments of {Diagnosis.Bytes(segment)}, and "
                + $"{Diagnosis.Bytes(free)} are free. Lower preAllocSize, which is in kilobytes.");

        static string[] Folders(ServerOptions options) => [options.DataDir, options.DataLogDir ?? options.DataDir];
    }

    /// <summary>Returns the addresses that would change, with what their hosts lead to.</summary>
    private ListenAddress[] VerifyAddresses(bool hasRemoteMembers)
    {
        var (held, wanted) = (MemberListPorts.All(now, list), MemberListPorts.All(next, list));
        ListenAddress.RefuseShared(wanted);
        // Each name once, and all at the same time: behind a dead name server, a lookup takes half of the time that this check has.
        var lookups = Task.WhenAll(wanted.Where(it => !held.Any(open => it.IsSameAs(open) && it.Restriction == open.Restriction))
            .Select(static it => HostConnector.OnOwnThread(() => it with { Found = it.LookUp() })));
        var isAsStarted = next.Settings.Id == now.Settings.Id && next.Settings.Ensemble.All(it => HasAddress(now.Settings.Ensemble, it));
        if (!isAsStarted && Diagnosis.FindWrongId(next) is var (mistake, _))
            throw new StartRefusedException(mistake);
        foreach (var address in lookups.GetAwaiter().GetResult())
            if (hasRemoteMembers && !HostName.IsLoopback(address.Host ?? "") && IPAddress.IsLoopback(address.Found![0]))
                throw new StartRefusedException($"Other machines could not connect to {address}, because that name leads to a loopback "
                    + "address on this one. Undo the change, or correct /etc/hosts.");
            else
                address.TryInPlaceOf(Array.FindAll(held, it => it.Port == address.Port));
        return lookups.Result;
    }

    private void VerifyCredentials(PeerLinks links, PeerOptions before, PeerOptions after, IEnumerable<MemberStatus> others)
    {
        var had = links.Files.OfType<Reloadable<PeerSecrets>>().FirstOrDefault()?.Current ?? new(before.Secret);
        var has = after.SecretFile is null ? new PeerSecrets(after.Secret) : PeerSecrets.Read(after.SecretFile).Current;
        var fault = !Accepts(had, has) || !Accepts(has, had)
                ? had.HasSecret == has.HasSecret ? "it has another secret" : "only one side has a secret"
            : others.Any(it => it.Host?.Settings is { } its && SharedSettings.Connects(now, its) && !SharedSettings.Connects(next, its))
                ? "only one side uses TLS, because a step with portUnification is skipped"
            : after.Tls is not null && links.Tls?.FaultOf(after.Tls) is { } text ? $"the certificate in {after.Tls.KeyStore} {text}" : null;
        // The same change on all members is no way out: they may refuse each other for the same reason.
        if (fault is not null)
            throw new StartRefusedException($"With the changed configuration, the other members would refuse it: {fault}. "
                + "Undo the change, or remove that cause. hosts/docs/operating/security.md has the steps for a change of all members.");
        // Until the first reconfig, a restart takes the host from the server line.
        if (after.Tls is { } tls && list is { IsReconfigured: false }
            && PeerAddress.TryParse(next.Settings.Ensemble.FirstOrDefault(it => it.Id == next.Settings.Id)?.PeerAddress ?? "", out var own)
            && new PeerTls(tls, after.VerifyHostNames) { OwnHost = own.Host }.Problem is { } problem)
            throw new StartRefusedException(problem);
        // Files that are not watched may have changed under their names.
        if (after is { Tls: not null, DialsPlain: false } && (!Demands(before).Equals(Demands(after)) || before.Tls?.WatchesFiles == false)
            && links.ProbeAllWith(new(after.Tls, after.VerifyHostNames)).GetAwaiter().GetResult() is [var failure, ..])
            throw new StartRefusedException($"With the changed configuration, it would not connect to the member at {failure.Address}: "
                + $"{failure.Why}. Undo the change. If the fault is with that member, correct it first.");

        static (object?, bool, bool) Demands(PeerOptions it) => (SourceOf(it.Tls), it.VerifyHostNames, it.DialsPlain);

        static bool Accepts(PeerSecrets one, PeerSecrets other) => one.Accepted.Any(secret => secret.AsSpan().SequenceEqual(other.Own));
    }
}
