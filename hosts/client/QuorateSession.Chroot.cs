namespace Quorate;

// The chroot: it must exist, and if it is private, new znodes get its ACL.
public sealed partial class QuorateSession
{
    /// <summary>How often the chroot's ACL is read again. Servers send no event when an ACL changes.</summary>
    internal static readonly TimeSpan ChrootAclPeriod = TimeSpan.FromSeconds(10);

    private volatile InheritedAcl _defaultAcl;
    private ITimer? _chrootAclTimer;
    private bool _isReadingChrootAcl;
    private long _chrootAclReads, _newestChrootAclRead;

    internal string Chroot => _servers.Chroot;

    /// <summary>Returns the ACL for a znode that is created without one.</summary>
    /// <exception cref="QuorateException">The chroot is private, and its ACL cannot be used.</exception>
    internal IReadOnlyList<AclRule> DefaultAclFor(string path) => _defaultAcl.Entries ?? throw NoDefaultAcl(path);

    /// <summary>Reads the chroot's ACL after this session has changed it or has logged in, in time for the next create.</summary>
    internal Task RenewDefaultAcl() => InheritsAcl ? UpdateDefaultAcl(ifUnanswered: InheritedAcl.Outdated) : Task.CompletedTask;

    private bool InheritsAcl => _chrootAclTimer is not null;

    private async ValueTask<Stat> ThenRenewDefaultAcl(ValueTask<Stat> change)
    {
        var stat = await change.ConfigureAwait(IsSimulated);
        await RenewDefaultAcl().ConfigureAwait(IsSimulated);
        return stat;
    }

    private QuorateException NoDefaultAcl(string path)
    {
        var obstacle = _defaultAcl.Obstacle ?? InheritedAcl.Outdated.Obstacle!;
        _ = RereadChrootAcl();   // for the caller's next attempt
        return ClientErrors.NoDefaultAcl(path, $"the chroot {Chroot}", obstacle);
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

    /// <summary>Creates the chroot. Without a DefaultAcl, it is as private as its nearest existing ancestor.</summary>
    private async Task CreateChroot(CancellationToken cancellationToken)
    {
        if (!_options.CreateChroot)
            throw MissingChroot();
        if (_options.DefaultAcl is null)
            _defaultAcl = await ReadAncestorAcl(cancellationToken).ConfigureAwait(IsSimulated);
        await CreateAncestors("", Chroot, ZnodeKind.Persistent, cancellationToken).ConfigureAwait(IsSimulated);
    }

    private async Task<InheritedAcl> ReadAncestorAcl(CancellationToken cancellationToken)
    {
        for (var ancestor = ZnodePath.Parent(Chroot); ; ancestor = ZnodePath.Parent(ancestor))
            try
            {
                var acl = await ReadInheritedAcl("", ancestor, cancellationToken).ConfigureAwait(IsSimulated);
                return acl.Obstacle is { } obstacle ? throw ClientErrors.NoDefaultAcl(Chroot, ancestor, obstacle) : acl;
            }
            catch (NoNodeException) when (ancestor != "/")
            {
                // It is created together with the chroot.
            }
    }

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
            await UpdateDefaultAcl(ifUnanswered: null).ConfigureAwait(IsSimulated);
        }
        finally
        {
            Volatile.Write(ref _isReadingChrootAcl, false);
        }
    }

    /// <param name="ifUnanswered">What applies until the next read if this one fails; null for the last known ACL.</param>
    private async Task UpdateDefaultAcl(InheritedAcl? ifUnanswered)
    {
        var read = Interlocked.Increment(ref _chrootAclReads);
        InheritedAcl? acl;
        try
        {
            acl = await ReadChrootAcl(CancellationToken.None).ConfigureAwait(IsSimulated);
        }
        catch (Exception problem) when (problem is QuorateException or ObjectDisposedException)
        {
            acl = ifUnanswered;
        }
        lock (_gate)
        {
            if (acl is null || read < _newestChrootAclRead)
                return;
            _newestChrootAclRead = read;
            _defaultAcl = acl;
        }
    }

    private Task<InheritedAcl> ReadChrootAcl(CancellationToken cancellationToken) => ReadInheritedAcl(Chroot, "/", cancellationToken);

    private async Task<InheritedAcl> ReadInheritedAcl(string chroot, string path, CancellationToken cancellationToken)
    {
        try
        {
            var (entries, _) = await GetAcl(chroot, path, cancellationToken).ConfigureAwait(IsSimulated);
            return InheritedAcl.Of(entries) ?? InheritedAcl.Of(entries, await WhoAmIAsync(cancellationToken).ConfigureAwait(IsSimulated));
        }
        catch (QuorateException denial) when (denial.Code is ErrorCode.NoAuth or ErrorCode.Unimplemented)
        {
            return InheritedAcl.Unreadable;   // ZooKeeper 3.6 has no whoAmI, and closes the connection of a client that asks
        }
    }
}
