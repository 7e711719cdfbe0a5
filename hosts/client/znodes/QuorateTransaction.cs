namespace Quorate;

/// <summary>Represents a group of writes that succeed or fail atomically. No client sees an intermediate state.</summary>
/// <remarks>Chain the operations, then call <see cref="CommitAsync"/> once. This class is not thread-safe.</remarks>
public sealed class QuorateTransaction
{
    /// <summary>How many paths of a transaction an error message names.</summary>
    private const int NamedPathsMax = 10;

    private readonly SessionSource _sessions;
    private readonly Arena _record = new(256, 64 << 10);
    private readonly List<(OpCode Op, string Path, bool IsSequential)> _operations = [];
    private readonly string _chroot;

    /// <summary>The creates without an ACL. The record has the open ACL for each, because only the session knows the default.</summary>
    private List<(string Path, int AclPosition)>? _withoutAcl;

    private ContenderHandle? _requiredLock;
    private bool _isSent;

    internal QuorateTransaction(SessionSource sessions, string chroot)
    {
        _sessions = sessions;
        _chroot = chroot;
    }

    /// <summary>Adds an operation that creates a znode. Its result contains the path, including any sequence number.</summary>
    /// <remarks>If <paramref name="acl"/> is <see langword="null"/>, the znode gets <see cref="QuorateOptions.DefaultAcl"/>.</remarks>
    public QuorateTransaction Create(
        string path, ReadOnlyMemory<byte> data = default, ZnodeKind kind = ZnodeKind.Persistent, IReadOnlyList<AclRule>? acl = null,
        TimeSpan? timeToLive = null)
    {
        var isSequential = kind is ZnodeKind.PersistentSequential or ZnodeKind.EphemeralSequential or ZnodeKind.PersistentSequentialTtl;
        var writer = Add(CreateRecords.OperationOf(kind, timeToLive), path, isSequential);
        var aclPosition = CreateRecords.Write(writer, _chroot, path, data.Span, kind, acl ?? AclRule.Open, timeToLive);
        if (acl is null)
            (_withoutAcl ??= []).Add((path, aclPosition));
        return this;
    }

    /// <summary>Adds an operation that deletes a znode.</summary>
    public QuorateTransaction Delete(string path, int version = QuorateSession.AnyVersion) => AddVersioned(OpCode.Delete, path, version);

    /// <summary>Adds a check that the znode exists and has the specified version.</summary>
    public QuorateTransaction Check(string path, int version = QuorateSession.AnyVersion) => AddVersioned(OpCode.Check, path, version);

    /// <summary>Adds an operation that sets a znode's data. Its result contains the new Stat.</summary>
    public QuorateTransaction SetData(string path, ReadOnlyMemory<byte> data, int version = QuorateSession.AnyVersion)
    {
        var writer = Add(OpCode.SetData, path);
        ZnodePath.Write(writer, _chroot, path);
        writer.Buffer(data.Span);
        writer.Int(version);
        return this;
    }

    /// <summary>Sends the transaction. Returns one result for each operation, in order.</summary>
    /// <exception cref="TransactionFailedException">
    /// An operation failed, or the lock or leadership ended before the transaction was sent. Nothing was changed.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The connection was lost, or the lock or leadership ended before the reply arrived. Either all of the operations were applied or none
    /// were.
    /// </exception>
    public async ValueTask<IReadOnlyList<TransactionResult>> CommitAsync(CancellationToken cancellationToken = default)
    {
        if (_isSent)
            throw new InvalidOperationException("This QuorateTransaction has already been sent. Create a new one.");
        _isSent = true;
        if (_operations.Count == 0)
            return [];
        MultiHeader.WriteEnd(new(_record));
        var paths = string.Join(", ", _operations.Take(NamedPathsMax).Select(static operation => operation.Path));
        if (_operations.Count > NamedPathsMax)
            paths += $" and {_operations.Count - NamedPathsMax} more";
        var results = await _sessions.Request(
            OpCode.Multi, paths, session => session.CommitAsync(RecordFor(session), paths, _requiredLock, cancellationToken),
            cancellationToken).ConfigureAwait(IsSimulated);
        // The caller did not add the guard, so neither the results nor the index of a failure count it.
        var guards = _requiredLock is null ? 0 : 1;
        var callerResults = guards == 0 ? results : [.. results.Skip(guards)];
        for (var i = 0; i < results.Count; i++)
        {
            if (results[i].Error is ErrorCode.Ok or ErrorCode.RuntimeInconsistency)
                continue;
            var (op, path, isSequential) = _operations[i];
            throw new TransactionFailedException(i - guards, ClientErrors.Of(results[i].Error, op, path, isSequential), callerResults);
        }
        return callerResults;
    }

    internal static IReadOnlyList<TransactionResult> Read(in ServerReply answer, ref JuteReader reader)
    {
        var results = new List<TransactionResult>();
        var reply = new MultiReply(answer.Body);
        while (reply.MoveNext())
            results.Add(new(
                reply.Current.Error,
                reply.Current.Path.IsEmpty ? null : ZnodePath.Read(reply.Current.Path, answer.ChrootBytes),
                reply.Current.Op is OpCode.Create2 or OpCode.SetData ? reply.Current.Stat : null));
        if (reply.Failed)
            reader.Fail();
        return results;
    }

    /// <summary>Begins with a guard, which checks the znode of a lock or leadership.</summary>
    internal QuorateTransaction BeginGuarded(Guard guard, ContenderHandle handle)
    {
        guard.Begin(new(_record));
        _operations.Add((OpCode.Check, handle.HolderPath, false));
        _requiredLock = handle;
        return this;
    }

    /// <summary>Returns the record with the session's default ACL in the creates that have none.</summary>
    private ReadOnlySpan<byte> RecordFor(QuorateSession session)
    {
        if (_withoutAcl is null)
            return _record.Written;
        var acl = session.DefaultAclFor(_withoutAcl[0].Path);
        if (ReferenceEquals(acl, AclRule.Open))
            return _record.Written;
        var record = new Arena(_record.Written.Length);
        var writer = new JuteWriter(record);
        var copied = 0;
        foreach (var (_, position) in _withoutAcl)
        {
            writer.Raw(_record.Written[copied..position]);
            CreateRecords.WriteAcl(writer, acl);
            copied = position + AclList.Open.Length;
        }
        writer.Raw(_record.Written[copied..]);
        return record.Written;
    }

    private QuorateTransaction AddVersioned(OpCode op, string path, int version)
    {
        var writer = Add(op, path);
        ZnodePath.Write(writer, _chroot, path);
        writer.Int(version);
        return this;
    }

    private JuteWriter Add(OpCode op, string path, bool isSequential = false)
    {
        _operations.Add((op, ZnodePath.Checked(path, isSequential), isSequential));
        var writer = new JuteWriter(_record);
        RequestRecord.Operation(writer, op);
        return writer;
    }
}

/// <summary>Represents the result of one operation in a transaction.</summary>
/// <param name="Error">
/// The error code, or Ok. In a failed transaction, operations that were not attempted report RuntimeInconsistency.
/// </param>
/// <param name="Path">The path of a created znode.</param>
/// <param name="Stat">
/// The Stat, if the server sends one. It is always sent for setData, and for creates at protocol level 3.5 or later.
/// </param>
public readonly record struct TransactionResult(ErrorCode Error, string? Path, Stat? Stat);

/// <summary>The exception that is thrown when an operation in a transaction fails. No changes were made.</summary>
public sealed class TransactionFailedException : QuorateException
{
    /// <summary>The index of the check that a lease inserts before the caller's first operation.</summary>
    internal const int GuardIndex = -1;

    /// <summary>Creates the exception for a failed operation.</summary>
    /// <param name="failed">The index of the operation.</param>
    /// <param name="problem">The error of the operation.</param>
    /// <param name="results">One result for each operation.</param>
    internal TransactionFailedException(int failed, QuorateException problem, IReadOnlyList<TransactionResult> results)
        : base(problem.Code, OpCode.Multi, problem.Path, failed == GuardIndex
            ? $"The transaction was not executed: {problem.Path} is no longer held."
            : $"Operation {failed} of the transaction failed, so none were applied: {problem.Message}") =>
        (FailedIndex, Error, Results) = (failed, problem, results);

    /// <summary>Gets the zero-based index of the failed operation, or -1 if the transaction failed because its lease had ended.</summary>
    public int FailedIndex { get; }

    /// <summary>Gets the exception for the failed operation.</summary>
    public QuorateException Error { get; }

    /// <summary>Gets the result of each operation, or an empty list if the transaction was not sent.</summary>
    public IReadOnlyList<TransactionResult> Results { get; }
}
