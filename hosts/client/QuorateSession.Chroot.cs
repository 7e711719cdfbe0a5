namespace Quorate;

// The chroot: it must exist, and if it is private, new znodes get its ACL.
public sealed partial class QuorateSession
{
    /// <summary>How often the chroot's ACL is read again. Servers send no event when an ACL changes.</summary>
    internal static readonly TimeSpan ChrootAclPeriod = TimeSpan.FromSeconds(10);

    private volatile InheritedAcl _defaultAcl;
    private ITimer? _chrootAclTimer;
    private bool _isReadingChrootAcl;

    internal string Chroot => _servers.Chroot;

    /// <summary>Returns the ACL for a znode that is created without one.</summary>
    /// <exception cref="QuorateException">The chroot is private, and its ACL cannot be used.</exception>
    internal IReadOnlyList<AclRule> DefaultAclFor(string path) => _defaultAcl.Entries ?? throw NoDefaultAcl(path);

    private QuorateException NoDefaultAcl(string path)
    {
        var obstacle = _defaultAcl.Obstacle ?? "it has just changed";
        _ = RereadChrootAcl();   // for the caller's next attempt
        return ClientErrors.NoDefaultAcl(path, Chroot, obstacle);
    }

    private async Task EnterChroot(CancellationToken cancellationToken)
    {
        if (!await Exists(Chroot, "/", cancellationToken).ConfigureAwait(IsSimulated))
            await CreateChroot(cancellationToken).ConfigureAwait(IsSimulated);
        if (_options.DefaultAcl is not null)
            return;
        try
        {
            _defaultAcl = await ReadChrootAcl(cancellationToken).ConfigureAwait(IsSimulated);
        }
        catch (NoNodeException)
        {
            throw MissingChroot();
        }
        _chrootAclTimer = Time.CreateTimer(_ => FollowChrootAcl(), null, ChrootAclPeriod, ChrootAclPeriod);
    }

    private ValueTask CreateChroot(CancellationToken cancellationToken) =>
        _options.CreateChroot ? CreateAncestors("", Chroot, ZnodeKind.Persistent, cancellationToken) : throw MissingChroot();

    private ArgumentException MissingChroot() => new(
        $"The chroot {Chroot} of '{_servers}' does not exist. Create it, or let the client do it: CreateChroot = true.",
        new NoNodeException(OpCode.Exists, Chroot));

    private void FollowChrootAcl()
    {
        // Servers count each denied read as a rejected request, so an unreadable ACL is read again only after a create has failed.
        if (State == SessionState.Connected && !ReferenceEquals(_defaultAcl, InheritedAcl.Unreadable))
            _ = RereadChrootAcl();
    }

    private async Task RereadChrootAcl()
    {
        if (Interlocked.Exchange(ref _isReadingChrootAcl, true))
            return;
        try
        {
            _defaultAcl = await ReadChrootAcl(CancellationToken.None).ConfigureAwait(IsSimulated);
        }
        catch (Exception problem) when (problem is QuorateException or ObjectDisposedException)
        {
            // The last known ACL stays in effect until the next read.
        }
        finally
        {
            Volatile.Write(ref _isReadingChrootAcl, false);
        }
    }

    private async Task<InheritedAcl> ReadChrootAcl(CancellationToken cancellationToken)
    {
        try
        {
            var (entries, _) = await GetAclAsync("/", cancellationToken).ConfigureAwait(IsSimulated);
            return InheritedAcl.Of(entries) ?? InheritedAcl.Of(entries, await WhoAmIAsync(cancellationToken).ConfigureAwait(IsSimulated));
        }
        catch (QuorateException denial) when (denial.Code is ErrorCode.NoAuth or ErrorCode.Unimplemented)
        {
            return InheritedAcl.Unreadable;   // ZooKeeper 3.6 has no whoAmI, and closes the connection of a client that asks
        }
    }
}
