namespace Quorate;

// The znode operations. Paths start with a slash and are resolved against the chroot.
public sealed partial class QuorateSession
{
    /// <summary>Matches any version in operations such as setData and delete.</summary>
    public const int AnyVersion = -1;

    private readonly OperationPool<CreatedZnode> _creates = new();
    private readonly OperationPool<Stat?> _existences = new();
    private readonly OperationPool<Stat> _stats = new();
    private readonly OperationPool<ZnodeData> _datas = new();
    private readonly OperationPool<ZnodeChildren> _lists = new();
    private readonly OperationPool<ZnodeAcl> _acls = new();
    private readonly OperationPool<int> _counts = new();
    private readonly OperationPool<IReadOnlyList<string>> _names = new();
    private readonly OperationPool<IReadOnlyList<QuorateIdentity>> _identities = new();
    private readonly OperationPool<IReadOnlyList<TransactionResult>> _results = new();
    private readonly OperationPool<IReadOnlyList<ReadResult>> _readings = new();
    private readonly OperationPool<EnsembleConfig> _configs = new();
    private readonly OperationPool<bool> _answers = new();
    private readonly OperationPool<Nothing> _plainOperations = new();

    /// <summary>The result of an operation that returns nothing.</summary>
    private readonly record struct Nothing;

    /// <summary>Creates a znode.</summary>
    /// <param name="path">
    /// The znode path. The parent must exist and must not be ephemeral. For a sequential znode, a ten-digit sequence number is appended.
    /// </param>
    /// <param name="data">The data to store. Its size is limited by the servers' jute.maxbuffer setting.</param>
    /// <param name="kind">The kind of znode. A container is deleted some time after its last child is removed.</param>
    /// <param name="acl">The access control list; <see cref="QuorateOptions.DefaultAcl"/> by default.</param>
    /// <param name="timeToLive">For the two TTL kinds, how long the znode can remain unmodified and childless before it is deleted.</param>
    /// <param name="cancellationToken">
    /// A token to cancel the wait. If the request has already been sent, the znode may still be created.
    /// </param>
    /// <exception cref="NodeExistsException">The znode already exists.</exception>
    /// <exception cref="NoNodeException">The parent does not exist.</exception>
    /// <exception cref="UnknownOutcomeException">The connection was lost. The znode may have been created.</exception>
    public ValueTask<CreatedZnode> CreateAsync(
        string path, ReadOnlyMemory<byte> data = default, ZnodeKind kind = ZnodeKind.Persistent, IReadOnlyList<AclRule>? acl = null,
        TimeSpan? timeToLive = null, CancellationToken cancellationToken = default)
    {
        var isSequential = kind is ZnodeKind.PersistentSequential or ZnodeKind.EphemeralSequential or ZnodeKind.PersistentSequentialTtl;
        Check(path, isSequential);
        var op = CreateRecords.OperationOf(kind, timeToLive);
        acl ??= _defaultAcl.Entries;
        if (acl is null)
            return ValueTask.FromException<CreatedZnode>(NoDefaultAcl(path));
        var operation = _creates.Rent(op, path, static (in answer, ref reader) =>
        {
            var created = CreateReply.Read(ref reader, OpCode.Create2);
            return new(ZnodePath.Read(created.Path, answer.ChrootBytes), created.Stat);
        });
        operation.IsSequential = isSequential;
        CreateRecords.Write(operation.Writer, _servers.Chroot, path, data.Span, kind, acl, timeToLive);
        return Begin(operation, cancellationToken);
    }

    /// <summary>
    /// Creates a znode and its ancestors if they do not exist. The new znodes are persistent and empty, and get
    /// <see cref="QuorateOptions.DefaultAcl"/>.
    /// </summary>
    /// <remarks>
    /// Each znode is created by a separate request. If one fails, the ancestors created so far remain, and it is safe to retry.
    /// </remarks>
    public ValueTask EnsureExistsAsync(string path, CancellationToken cancellationToken = default)
    {
        Check(path);
        return CreateAncestors(_servers.Chroot, path, ZnodeKind.Persistent, cancellationToken);
    }

    /// <summary>Deletes a znode that has no children.</summary>
    /// <exception cref="NoNodeException">The znode does not exist.</exception>
    /// <exception cref="BadVersionException">The znode's version does not match.</exception>
    /// <exception cref="NotEmptyException">The znode has children.</exception>
    public ValueTask DeleteAsync(string path, int version = AnyVersion, CancellationToken cancellationToken = default)
    {
        var operation = Named(_plainOperations, OpCode.Delete, path, static (in _, ref _) => default);
        operation.Writer.Int(version);
        return BeginPlain(operation, cancellationToken);
    }

    /// <summary>Returns the Stat of a znode, or <see langword="null"/> if the znode does not exist.</summary>
    public ValueTask<Stat?> ExistsAsync(string path, CancellationToken cancellationToken = default) =>
        Begin(Existence(path, watch: false), cancellationToken);

    /// <summary>Returns the data and Stat of a znode.</summary>
    /// <exception cref="NoNodeException">The znode does not exist.</exception>
    public ValueTask<ZnodeData> GetDataAsync(string path, CancellationToken cancellationToken = default) =>
        Begin(Content(path, watch: false), cancellationToken);

    /// <summary>Sets a znode's data and returns the new Stat.</summary>
    /// <exception cref="NoNodeException">The znode does not exist.</exception>
    /// <exception cref="BadVersionException">The version does not match because another client modified the znode.</exception>
    public ValueTask<Stat> SetDataAsync(
        string path, ReadOnlyMemory<byte> data, int version = AnyVersion, CancellationToken cancellationToken = default)
    {
        var operation = Named(_stats, OpCode.SetData, path, static (in _, ref reader) => Stat.Read(ref reader));
        operation.Writer.Buffer(data.Span);
        operation.Writer.Int(version);
        return Begin(operation, cancellationToken);
    }

    /// <summary>Returns a znode's children and its Stat.</summary>
    /// <exception cref="NoNodeException">The znode does not exist.</exception>
    public ValueTask<ZnodeChildren> GetChildrenAsync(string path, CancellationToken cancellationToken = default) =>
        Begin(Listing(path, watch: false), cancellationToken);

    /// <summary>Returns the total number of descendants of a znode.</summary>
    public ValueTask<int> CountDescendantsAsync(string path, CancellationToken cancellationToken = default) =>
        Begin(Named(_counts, OpCode.GetAllChildrenNumber, path, static (in _, ref reader) => reader.Int()), cancellationToken);

    /// <summary>Returns the paths of this session's ephemeral znodes that begin with a prefix: <c>/a</c> also matches <c>/ab</c>.</summary>
    public ValueTask<IReadOnlyList<string>> GetEphemeralsAsync(string prefix = "/", CancellationToken cancellationToken = default) =>
        Begin(Named(_names, OpCode.GetEphemerals, prefix, static (in answer, ref reader) =>
            Names(PathList.Read(ref reader), answer.ChrootBytes)), cancellationToken);

    /// <summary>Returns the access control list of a znode.</summary>
    public ValueTask<ZnodeAcl> GetAclAsync(string path, CancellationToken cancellationToken = default) =>
        GetAcl(Chroot, path, cancellationToken);

    /// <summary>Sets a znode's ACL and returns the new Stat. <paramref name="aclVersion"/> is compared with Stat.Aversion.</summary>
    /// <exception cref="InvalidAclException">The list is empty, or an entry's ID is not valid for its scheme.</exception>
    public ValueTask<Stat> SetAclAsync(
        string path, IReadOnlyList<AclRule> acl, int aclVersion = AnyVersion, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(acl);
        var operation = Named(_stats, OpCode.SetAcl, path, static (in _, ref reader) => Stat.Read(ref reader));
        CreateRecords.WriteAcl(operation.Writer, acl);
        operation.Writer.Int(aclVersion);
        var change = Begin(operation, cancellationToken);
        return path == "/" && InheritsAcl ? ThenRenewDefaultAcl(change) : change;
    }

    /// <summary>
    /// Waits until the connected server has applied all writes acknowledged before the call. Subsequent reads see those writes.
    /// </summary>
    public ValueTask SyncAsync(CancellationToken cancellationToken = default) =>
        BeginPlain(Named(_plainOperations, OpCode.Sync, "/", static (in _, ref _) => default), cancellationToken);

    /// <summary>
    /// Adds an identity to this session only. For the digest scheme, the credential is <c>user:password</c>. The session resends the
    /// credential each time it reconnects.
    /// </summary>
    /// <remarks>
    /// Internal because the session is shared: one caller could kill it with a bad credential, or change which identities the default ACL
    /// grants access to.
    /// </remarks>
    /// <exception cref="AuthFailedException">The server rejected the credential, and the session is no longer usable.</exception>
    internal ValueTask AddAuthAsync(string scheme, ReadOnlyMemory<byte> credential, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(scheme);
        Check("/");
        var operation = _plainOperations.Rent(OpCode.Auth, null, static (in _, ref _) => default);
        RequestRecord.Auth(operation.Writer, Encoding.UTF8.GetBytes(scheme), credential.Span);
        return BeginPlain(operation, cancellationToken);
    }

    /// <summary>Returns this session's identities as seen by the server.</summary>
    public ValueTask<IReadOnlyList<QuorateIdentity>> WhoAmIAsync(CancellationToken cancellationToken = default)
    {
        Check("/");
        return Begin(_identities.Rent(OpCode.WhoAmI, null, static (in _, ref reader) =>
        {
            var identities = new List<QuorateIdentity>();
            for (var left = reader.Count(out var _); left > 0 && !reader.Failed; left--)
                identities.Add(new(Encoding.UTF8.GetString(reader.NonNull()), Encoding.UTF8.GetString(reader.NonNull())));
            return identities;
        }), cancellationToken);
    }

    /// <summary>Creates a transaction, a group of writes that succeed or fail atomically.</summary>
    public QuorateTransaction Transaction() => new(new(this), _servers.Chroot);

    /// <summary>Creates a batch of reads, sent as one request.</summary>
    public QuorateReadBatch ReadBatch() => new(this, _servers.Chroot);

    /// <summary>Returns the cluster membership.</summary>
    public ValueTask<EnsembleConfig> GetConfigAsync(CancellationToken cancellationToken = default) =>
        Begin(Config(watch: false), cancellationToken);

    /// <summary>Changes the cluster membership. Completes when the removed members are no longer needed.</summary>
    /// <exception cref="ReconfigRejectedException">
    /// Reconfiguration is disabled or already in progress, or a new member is not connected or has not caught up.
    /// </exception>
    /// <exception cref="BadVersionException">The membership has changed since <see cref="EnsembleChange.Version"/>.</exception>
    /// <exception cref="NoAuthException">
    /// The session does not have write permission on /zookeeper/config. By default, only the superuser does.
    /// </exception>
    public ValueTask<EnsembleConfig> ReconfigAsync(EnsembleChange change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        Check("/");
        var operation = _configs.Rent(OpCode.Reconfig, null, EnsembleConfig.Read);
        change.Write(operation.Writer);
        return Begin(operation, cancellationToken);
    }

    internal ValueTask<IReadOnlyList<TransactionResult>> CommitAsync(
        ReadOnlySpan<byte> record, string paths, ContenderHandle? under, CancellationToken cancellationToken)
    {
        Check("/");
        var operation = _results.Rent(OpCode.Multi, paths, QuorateTransaction.Read);
        operation.RequiredLock = under;
        operation.Record.Append(record);
        return Begin(operation, cancellationToken);
    }

    internal ValueTask<IReadOnlyList<ReadResult>> ReadAsync(ReadOnlySpan<byte> record, CancellationToken cancellationToken)
    {
        Check("/");
        var operation = _readings.Rent(OpCode.MultiRead, null, QuorateReadBatch.Read);
        operation.Record.Append(record);
        return Begin(operation, cancellationToken);
    }

    private ClientOperation<Stat?> Existence(string path, bool watch)
    {
        var operation = Named(_existences, OpCode.Exists, path, static (in answer, ref reader) =>
            answer.Error == ErrorCode.NoNode ? (Stat?)null : Stat.Read(ref reader), acceptedError: ErrorCode.NoNode);
        operation.Writer.Bool(watch);
        return operation;
    }

    private ClientOperation<ZnodeData> Content(string path, bool watch)
    {
        var operation = Named(_datas, OpCode.GetData, path, static (in _, ref reader) =>
        {
            var reply = DataReply.Read(ref reader);
            return new(reply.Data.ToArray(), reply.Stat);
        });
        operation.Writer.Bool(watch);
        return operation;
    }

    /// <summary>Reads /zookeeper/config, which is outside of any chroot.</summary>
    private ClientOperation<EnsembleConfig> Config(bool watch)
    {
        Check("/");
        var operation = _configs.Rent(OpCode.GetData, EnsembleConfig.Path, EnsembleConfig.Read);
        ZnodePath.Write(operation.Writer, "", EnsembleConfig.Path);
        operation.Writer.Bool(watch);
        return operation;
    }

    private ClientOperation<ZnodeChildren> Listing(string path, bool watch)
    {
        var operation = Named(_lists, OpCode.GetChildren2, path, static (in _, ref reader) =>
        {
            var reply = ChildrenReply.Read(ref reader, OpCode.GetChildren2);
            return new(Names(reply.Children, chrootBytes: 0, areNames: true), reply.Stat);
        });
        operation.Writer.Bool(watch);
        return operation;
    }

    /// <summary>
    /// Returns the first child names, up to about 1 MiB. The Stat shows whether there are more. ZooKeeper returns all names.
    /// </summary>
    internal ValueTask<ZnodeChildren> GetFirstChildrenAsync(string path, CancellationToken cancellationToken)
    {
        var operation = Listing(path, watch: false);
        operation.Record.Append(ReadRequest.FirstChildren);
        return Begin(operation, cancellationToken);
    }

    /// <summary>Creates a container and its ancestors, unless they exist. They may be deleted soon, so call this before each use.</summary>
    /// <exception cref="ConnectionLossException">A request has timed out. A container that it may have made is harmless.</exception>
    /// <exception cref="NoNodeException">The chroot does not exist.</exception>
    internal async Task EnsureContainers(string path, CancellationToken cancellationToken)
    {
        while (true)
            try
            {
                Check(path);
                await CreateAncestors(_servers.Chroot, path, ZnodeKind.Container, cancellationToken).ConfigureAwait(IsSimulated);
                return;
            }
            catch (QuorateException lost) when (lost.Code == ErrorCode.ConnectionLoss)
            {
                if (lost.IsTimeout)
                    throw new ConnectionLossException(lost.Operation, lost.Path, lost.Message) { IsTimeout = true };
            }
    }

    /// <summary>Creates a znode and all ancestors that do not exist.</summary>
    private async ValueTask CreateAncestors(string chroot, string path, ZnodeKind kind, CancellationToken cancellationToken)
    {
        var op = kind == ZnodeKind.Container ? OpCode.CreateContainer : OpCode.Create;
        var acl = _defaultAcl.Entries;
        if (acl is null)
        {
            if (!await Exists(chroot, path, cancellationToken).ConfigureAwait(IsSimulated))
                throw NoDefaultAcl(path);
            return;
        }
        NoAuthException? refusal = null;
        for (var end = path.IndexOf('/', 1); ; end = path.IndexOf('/', end + 1))
        {
            var ancestor = end < 0 ? path : path[..end];
            var operation = _plainOperations.Rent(op, ancestor, static (in _, ref _) => default, acceptedError: ErrorCode.NodeExists);
            CreateRecords.Write(operation.Writer, chroot, ancestor, default, kind, acl, null);
            try
            {
                await Begin(operation, cancellationToken).ConfigureAwait(IsSimulated);
            }
            catch (NoAuthException problem) when (end >= 0)
            {
                refusal = problem;   // the ancestor may already exist, so continue with the next level
            }
            catch (NoAuthException) when (kind == ZnodeKind.Persistent)
            {
                // A server checks the parent's ACL before it looks for the znode, which an operator may have created.
                if (!await Exists(chroot, ancestor, cancellationToken).ConfigureAwait(IsSimulated))
                    throw;
            }
            catch (NoNodeException) when (refusal is not null)
            {
                throw refusal;
            }
            catch (NoNodeException) when (ancestor.LastIndexOf('/') > 0)
            {
                end = 0;   // the znode above was an empty container, and the servers have just deleted it; begin again
            }
            if (end < 0)
                return;
        }
    }

    private ValueTask<ZnodeAcl> GetAcl(string chroot, string path, CancellationToken cancellationToken)
    {
        Check(path);
        var operation = _acls.Rent(OpCode.GetAcl, path, static (in _, ref reader) =>
        {
            var reply = AclReply.Read(ref reader);
            var rules = new List<AclRule>(reply.Acl.Count);
            foreach (var entry in reply.Acl)
                rules.Add(new(entry.Permissions, Encoding.UTF8.GetString(entry.Scheme), Encoding.UTF8.GetString(entry.Id)));
            return new(rules, reply.Stat);
        }, ErrorCode.Ok);
        ZnodePath.Write(operation.Writer, chroot, path);
        return Begin(operation, cancellationToken);
    }

    /// <summary>Returns whether a znode exists, even if this session may not read it.</summary>
    private async Task<bool> Exists(string chroot, string path, CancellationToken cancellationToken)
    {
        var operation = _answers.Rent(OpCode.Exists, path, static (in answer, ref _) => answer.Error == ErrorCode.Ok, ErrorCode.NoNode);
        ZnodePath.Write(operation.Writer, chroot, path);
        operation.Writer.Bool(false);
        try
        {
            return await Begin(operation, cancellationToken).ConfigureAwait(IsSimulated);
        }
        catch (NoAuthException)
        {
            return true;   // only a znode that exists has an ACL
        }
    }

    internal static string[] Names(PathList list, int chrootBytes, bool areNames = false)
    {
        var names = new string[list.Count];
        var at = 0;
        foreach (var name in list)
            names[at++] = areNames ? Encoding.UTF8.GetString(name) : ZnodePath.Read(name, chrootBytes);
        return names;
    }

    /// <summary>Checks a path, and returns an operation whose record begins with it.</summary>
    private ClientOperation<T> Named<T>(
        OperationPool<T> pool, OpCode op, string path, ReplyReader<T> reader, ErrorCode acceptedError = ErrorCode.Ok)
    {
        Check(path);
        var operation = pool.Rent(op, path, reader, acceptedError);
        ZnodePath.Write(operation.Writer, _servers.Chroot, path);
        return operation;
    }

    private void Check(string path, bool isSequential = false)
    {
        if (Volatile.Read(ref _isDisposed) != 0)
            throw AfterDispose();
        ZnodePath.Checked(path, isSequential);
    }

    /// <summary>
    /// Returns the exception for a call after disposal. A <see cref="QuorateConnection"/> disposes sessions that have expired or failed
    /// authentication. Callers get that cause instead of ObjectDisposedException, so that retry logic can recognize it.
    /// </summary>
    private Exception AfterDispose() => State is SessionState.Expired or SessionState.AuthFailed
        ? ClientErrors.SessionOver(State, OpCode.CreateSession)
        : new ObjectDisposedException(GetType().FullName);

    private ValueTask<T> Begin<T>(ClientOperation<T> operation, CancellationToken cancellationToken)
    {
        if (!MayBegin(operation, cancellationToken, out var problem))
            return problem is null ? ValueTask.FromCanceled<T>(cancellationToken) : ValueTask.FromException<T>(problem);
        if (ClientTelemetry.IsObserved)
            return Observed(operation, cancellationToken);
        return new(operation, Submit(operation, cancellationToken));
    }

    private ValueTask BeginPlain(ClientOperation<Nothing> operation, CancellationToken cancellationToken)
    {
        if (!MayBegin(operation, cancellationToken, out var problem))
            return problem is null ? ValueTask.FromCanceled(cancellationToken) : ValueTask.FromException(problem);
        if (ClientTelemetry.IsObserved)
            return new(Observed(operation, cancellationToken).AsTask());
        return new(operation, Submit(operation, cancellationToken));
    }

    private async ValueTask<T> Observed<T>(ClientOperation<T> operation, CancellationToken cancellationToken)
    {
        using var observation = ClientTelemetry.Begin(operation.Op, operation.Path, Time);
        var task = new ValueTask<T>(operation, Submit(operation, cancellationToken));
        try
        {
            return await task.ConfigureAwait(IsSimulated);
        }
        catch (Exception problem)
        {
            observation.Fail(problem);
            throw;
        }
    }

    /// <summary>Whether an operation may be sent. If not, it returns to its pool.</summary>
    private bool MayBegin<T>(ClientOperation<T> operation, CancellationToken cancellationToken, out QuorateException? problem)
    {
        var most = _options.MaxRequestBytes - RequestHeader.Length;
        problem = operation.Record.Length <= most
            ? null
            : new RequestTooLongException(operation.Op, operation.Path, operation.Record.Length, most);
        if (problem is null && !cancellationToken.IsCancellationRequested)
            return true;
        operation.Drop();
        return false;
    }
}
