using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// Checks whether a running server could restart safely, by comparing its current options (<c>now</c>) with the configuration that a
/// restart would read (<c>next</c>).
/// </summary>
internal sealed class RestartCheck(ServerOptions now, ServerOptions next, MemberList? list)
{
    /// <summary>Validates the certificate and secret files by loading them as startup does. Throws if one is unusable.</summary>
    public static void ReadSecurityFiles(ServerOptions options)
    {
        if (options.Tls is not null)
            _ = new TlsAcceptor(options.Tls, options.Settings.HandshakeTimeout, NullLogger.Instance);
        if (options.Sasl is not null)
            _ = SaslAccounts.Read(options.Sasl);
        if (options.DigestFile is not null)
            _ = DigestFile.Read(options.DigestFile, options.Settings.DigestAlgorithm);
        if (options.Peers?.SecretFile is not null)
            _ = PeerSecrets.Read(options.Peers.SecretFile);
        if (options.Peers?.Tls is not null)
            _ = new PeerTls(options.Peers.Tls, options.Peers.VerifyHostNames);
    }

    /// <summary>
    /// Rereads the configuration, and returns the problem that would make a restart fail, or null. This method may block.
    /// </summary>
    /// <remarks>
    /// <paramref name="check"/> receives the new options, and throws a <see cref="StartRefusedException"/> if they are incompatible with
    /// the server's data.
    /// </remarks>
    public static Problem? FindRefusal(ServerOptions options, Action<ServerOptions> check)
    {
        try
        {
            if (options.ReadAgain?.Invoke() is not { } next)
                return null;
            // Validate the SASL settings separately, without loading them. Loading a JAAS file would replace the running server's Kerberos
            // keys.
            ReadSecurityFiles(next with { Sasl = null });
            if (next.Sasl is { } sasl)
                SaslAccounts.Check(sasl);
            check(next);
            return null;
        }
        catch (StartRefusedException e)
        {
            return RestartRules.WouldFail(e.Message);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return RestartRules.ConfigurationUnreadable(e.Message);
        }
    }

    /// <summary>
    /// Returns whether the configuration for the given certificate or secret has changed since startup, so that a restart would load it
    /// from different files, with different settings, or not at all. This method may block.
    /// </summary>
    public static bool IsSuperseded(Reloadable value, ServerOptions options)
    {
        try
        {
            return options.ReadAgain is { } read && !Equals(SourceIn(options), SourceIn(read()));
        }
        catch (Exception)   // a broken configuration must not stop the file watcher or crash the process
        {
            return false;
        }

        object? SourceIn(ServerOptions it) => value switch
        {
            Reloadable<TlsCertificates> { Current.TrustKey: PeerOptions.TrustStoreKey } =>
                (SourceOf(it.Peers?.Tls), it.Peers?.VerifyHostNames),
            Reloadable<TlsCertificates> => SourceOf(it.Tls),
            Reloadable<PeerSecrets> => it.Peers?.SecretFile,
            Reloadable<SaslAccounts> => (it.Sasl?.JaasFile, it.Sasl?.Section),
            _ => (it.DigestFile, it.Settings.DigestAlgorithm),
        };
    }

    /// <summary>
    /// Checks that the new configuration is compatible with this machine, the stored member list and the connected members. This method may
    /// block.
    /// </summary>
    /// <returns>
    /// A problem if the peer port would stop listening on an address that other members connect to; otherwise null. This case does not
    /// throw, because the move may be intended.
    /// </returns>
    /// <exception cref="StartRefusedException">The server would not start, or the other members would refuse it.</exception>
    public Problem? Verify(PeerLinks? links, params IEnumerable<MemberStatus> others)
    {
        VerifyMembership();
        VerifyFolders();
        var changed = VerifyAddresses(hasRemoteMembers: links?.HasRemote == true);
        if (links is null || now.Peers is not { } before || next.Peers is not { } after)
            return null;

        // The message does not advise making the same change on all members, because they might then reject each other's credentials too.
        if (FindRefusedCredential(links, before, after, others) is { } fault)
            throw new StartRefusedException($"With the new configuration, the other members would reject this server: {fault}. "
                + "Undo the change, or fix the cause. To roll out a change to all members, see hosts/docs/operating/security.md.");
        VerifyOwnHost(after);
        VerifyTlsWithMembers(links, before, after);
        return FindMovedPeerPort(links, changed);
    }

    /// <summary>
    /// Returns the server lines of the new configuration whose peer addresses should be tested before a restart. After a reconfig there are
    /// usually none, because addresses then come from the stored member list instead of the server lines.
    /// </summary>
    public IEnumerable<EnsembleMember> LinesToProbe(Func<ServerId, bool> isLinked)
    {
        if (list is { IsReconfigured: true } && WouldBeForeign(list))
            return next.Settings.Ensemble.Where(line => line.PeerAddress is not "" && isLinked(line.Id));
        if (list is not { IsReconfigured: false })
            return [];
        return next.Settings.Ensemble.Where(line => line.PeerAddress is not "" && NeedsProbe(line));

        bool NeedsProbe(EnsembleMember line)
        {
            var isChanged = !HasAddress(now.Settings.Ensemble, line);
            if (line.Id != now.Settings.Id)
                return isChanged && isLinked(line.Id);

            // Probe this server's own line even if it is unchanged, when the server listens on all addresses. Binding then succeeds despite
            // a wrong host name, and as leader the server would write that name into the member list.
            var listensOnAll = next.Peers?.Listen.Host is null;
            return !HasAddress(list.Members, line) && (isChanged || listensOnAll);
        }
    }

    /// <summary>
    /// Returns a problem for each configuration change that would cut clients off from the plaintext or TLS client port after a restart.
    /// </summary>
    public IEnumerable<Problem> LostClientPorts(bool hasRemoteMembers) =>
    [
        .. RestartRules.CheckClientPort(
            MemberListPorts.Clients(now, list), MemberListPorts.Clients(next, list), "clientPort", hasRemoteMembers),
        .. RestartRules.CheckClientPort(now.SecureClients, next.SecureClients, "secureClientPort", hasRemoteMembers),
    ];

    private bool WouldBeForeign(MemberList stored) =>
        ForeignListRule.IsForeign(next.Settings, [.. stored.Members.Select(static it => new Member(it.Id, it.PeerAddress))]);

    /// <summary>
    /// Returns a tuple of the TLS settings that determine which certificates are loaded and whether they are usable. Compare two results
    /// with Equals to detect a change.
    /// </summary>
    private static object? SourceOf(TlsOptions? tls)
    {
        if (tls is null)
            return null;
        var suites = OperatingSystem.IsWindows() ? "" : string.Join(',', tls.CipherSuites?.AllowedCipherSuites ?? []);
        return (tls.KeyStore, tls.KeyStorePassword, tls.KeyStorePasswordFile, tls.TrustStore, tls.TrustStorePassword,
            tls.TrustStorePasswordFile, tls.CheckRevocation, tls.Protocols, suites);
    }

    private static bool HasAddress(IEnumerable<EnsembleMember> members, EnsembleMember line) =>
        members.Any(it => it.Id == line.Id && it.PeerAddress == line.PeerAddress);

    private static void VerifySameFolder(string used, string named)
    {
        if (named == used)
            return;
        if (FileStatus.Of(named) is not { } folder || folder.Identity != FileStatus.Of(used)?.Identity)
            throw new StartRefusedException($"The server writes to {used}, but would look for those files in {named}. A copy there would "
                + "be missing the latest writes. Undo the change. To move the files, stop the server first, "
                + "then copy them and change the key.");
    }

    private static bool Accepts(PeerSecrets one, PeerSecrets other) => one.Accepted.Any(secret => secret.AsSpan().SequenceEqual(other.Own));

    /// <summary>
    /// If the peer TLS settings may have changed, makes a test connection to each connected member with the new settings, and throws if one
    /// fails.
    /// </summary>
    private static void VerifyTlsWithMembers(PeerLinks links, PeerOptions before, PeerOptions after)
    {
        if (after.Tls is null || after.DialsPlain)
            return;

        // If the certificate files are not reloaded automatically, a restart may load new contents even though the settings are unchanged.
        var mayDiffer = before.Tls?.WatchesFiles == false || !Demands(before).Equals(Demands(after));
        if (!mayDiffer)
            return;
        if (links.ProbeAllWith(new(after.Tls, after.VerifyHostNames)).GetAwaiter().GetResult() is [var failure, ..])
            throw new StartRefusedException("With the new configuration, this server could not connect to the member at "
                + $"{failure.Address}: {failure.Why}. Undo the change. If that member is at fault, fix it first.");

        static (object?, bool, bool) Demands(PeerOptions peers) => (SourceOf(peers.Tls), peers.VerifyHostNames, peers.DialsPlain);
    }

    private void VerifyMembership()
    {
        var id = now.Settings.Id;
        var hasOtherVoters = list?.Members.Any(member => !member.IsObserver && member.Id != id) == true;
        if (hasOtherVoters && next.Peers is null && next.DataDir == now.DataDir)
            throw new StartRefusedException(Wording.LacksLines(now.DataDir));

        var isMember = list?.Members.Any(member => member.Id == id) == true;
        if (isMember && next.Settings.Id != id)
            throw new StartRefusedException($"The data belongs to member {id}, but this server would have id {next.Settings.Id}. "
                + "Keep the same id in its server line and myid; ids need not be consecutive. Without a server line, the id is 1.");
    }

    private void VerifyFolders()
    {
        var journal = now.DataLogDir ?? now.DataDir;
        VerifySameFolder(now.DataDir, next.DataDir);
        VerifySameFolder(journal, next.DataLogDir ?? next.DataDir);

        var segment = next.Settings.SegmentBytes;
        if (segment > now.Settings.SegmentBytes && FolderAccess.FreeBytes(journal) is { } free && free < 2 * segment)
            throw new StartRefusedException($"The journal needs space for two segments of {Wording.Bytes(segment)}, "
                + $"but only {Wording.Bytes(free)} is free. Lower preAllocSize (in kilobytes).");
    }

    /// <summary>Checks and returns the listen addresses that would change, with their hosts resolved.</summary>
    private ListenAddress[] VerifyAddresses(bool hasRemoteMembers)
    {
        var bound = MemberListPorts.All(now, list);
        var wanted = MemberListPorts.All(next, list);
        ListenAddress.RefuseShared(wanted);

        // Resolve each name once, in parallel: if the DNS server is down, one lookup takes half of this check's timeout.
        var lookups = Task.WhenAll(wanted.Where(address => !IsBound(address)).Select(LookUp));
        var isAsStarted = next.Settings.Id == now.Settings.Id && next.Settings.Ensemble.All(it => HasAddress(now.Settings.Ensemble, it));
        if (!isAsStarted && WrongId.Find(next) is { } wrongId)
            throw new StartRefusedException(wrongId.Text);

        var changed = lookups.GetAwaiter().GetResult();
        foreach (var address in changed)
        {
            if (hasRemoteMembers && NameLeadsToLoopback(address))
                throw new StartRefusedException($"Other machines could not connect to {address}, "
                    + "because that name resolves to a loopback address on this host. Undo the change, or correct /etc/hosts.");
            address.TryInPlaceOf(Array.FindAll(bound, open => open.Port == address.Port));
        }
        return changed;

        bool IsBound(ListenAddress address) => bound.Any(open => address.IsSameAs(open) && address.Restriction == open.Restriction);

        static Task<ListenAddress> LookUp(ListenAddress address) =>
            HostConnector.OnOwnThread(() => address with { Found = address.LookUp() });

        static bool NameLeadsToLoopback(ListenAddress address) =>
            !HostName.IsLoopback(address.Host ?? "") && IPAddress.IsLoopback(address.Found![0]);
    }

    /// <summary>
    /// Returns why the other members would reject the secret or certificate in the new configuration, as a clause for an error message;
    /// null if they would accept it.
    /// </summary>
    private string? FindRefusedCredential(PeerLinks links, PeerOptions before, PeerOptions after, IEnumerable<MemberStatus> others)
    {
        var current = links.Files.OfType<Reloadable<PeerSecrets>>().FirstOrDefault()?.Current ?? new(before.Secret);
        var coming = after.SecretFile is null ? new PeerSecrets(after.Secret) : PeerSecrets.Read(after.SecretFile).Current;
        if (!Accepts(current, coming) || !Accepts(coming, current))
            return current.HasSecret == coming.HasSecret ? "it has a different secret" : "only one side has a secret";
        if (others.Any(WouldLoseLink))
            return "only one side uses TLS with a key store, because a portUnification step was skipped";
        if (after.Tls is not null && links.Tls?.FaultOf(after.Tls) is { } fault)
            return $"the certificate in {after.Tls.KeyStore} {fault}";
        return null;

        bool WouldLoseLink(MemberStatus other) =>
            other.Host?.Settings is { } settings && SharedSettings.Connects(now, settings) && !SharedSettings.Connects(next, settings);
    }

    /// <summary>
    /// Checks that the peer certificate is valid for the host in this server's own server line. The check applies only before the first
    /// reconfig, after which a restart takes the host from the stored member list.
    /// </summary>
    private void VerifyOwnHost(PeerOptions after)
    {
        if (after.Tls is null || list is not { IsReconfigured: false })
            return;
        var line = next.Settings.Ensemble.FirstOrDefault(server => server.Id == next.Settings.Id);
        if (!PeerAddress.TryParse(line?.PeerAddress ?? "", out var own))
            return;
        var tls = new PeerTls(after.Tls, after.VerifyHostNames) { OwnHost = own.Host };
        if (tls.FindRefusal() is { } refusal)
            throw new StartRefusedException(refusal.ToString());
    }

    /// <remarks>
    /// A test connection cannot detect that a restart would move the peer port: a server line with 0.0.0.0 has no address to test, and a
    /// running server that is bound to all addresses answers on any of them.
    /// </remarks>
    private Problem? FindMovedPeerPort(PeerLinks links, ListenAddress[] changed)
    {
        if (Array.Find(changed, MemberListPorts.Peers(next, list).IsSameAs) is not { } coming)
            return null;
        var port = MemberListPorts.Peers(now, list).Port;
        var left = links.ReachedAt.FirstOrDefault(address => !StaysOpen(address));
        return left is null ? null : RestartRules.MovesPeerPort(now.Settings.Id, new(left, port), coming);

        bool StaysOpen(IPAddress address) => coming.Port == port && (coming.Host is null || coming.Found.Contains(address));
    }
}
