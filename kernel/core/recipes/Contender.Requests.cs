namespace Quorate.Kernel.Recipes;

/// <summary>This part builds and sends the contender's ZooKeeper requests.</summary>
internal sealed partial class Contender
{
    private const int IdentityBytes = 16;

    private ReadOnlySpan<byte> Acl => _settings.Acl.IsEmpty ? AclList.Open : _settings.Acl.Span;

    /// <summary>
    /// Chooses unique znode name prefixes: a random id followed by the lock mode's marker. The server appends the sequence number.
    /// </summary>
    private void ChoosePrefixes()
    {
        Span<byte> identity = stackalloc byte[IdentityBytes];
        _random.Fill(identity);
        var isCurator = _settings.LockMode.Layout != LeaseLayout.Kazoo;
        var text = Convert.ToHexStringLower(identity);
        if (isCurator)
            text = $"_c_{text[..8]}-{text[8..12]}-{text[12..16]}-{text[16..20]}-{text[20..]}-";
        _prefix = new byte[text.Length + _settings.LockMode.Marker.Length];
        System.Text.Encoding.ASCII.GetBytes(text, _prefix);
        _settings.LockMode.Marker.CopyTo(_prefix.AsSpan(text.Length));
        if (HasTwin)
            _twinPrefix = LockTwin.Prefix(identity);
    }

    private void Create(RecipeEffects effects)
    {
        Invariant.Holds(_ownName is null && _creating == 0);
        _creating = HasTwin ? RequestPairCreate(effects) : RequestCreate(effects);
    }

    private ulong RequestCreate(RecipeEffects effects)
    {
        var start = effects.Writer.Position;
        RequestRecord.Create(effects.Writer, PathOf(_prefix), _settings.Data.Span, Acl, ZnodeKind.EphemeralSequential);
        return Request(OpCode.Create, effects, start);
    }

    /// <summary>Creates the queue's path and missing ancestors as containers, which are deleted when they become empty.</summary>
    private void CreateParents(RecipeEffects effects)
    {
        // A retry resumes at the first ancestor whose create was lost or throttled. Starting from the root again might never finish, if the
        // client allows fewer outstanding requests than the path has levels.
        var skipped = _retriedParent ?? (ulong)_settings.ChrootLevels;
        _parentsFrom = _lastTicket + 1;
        _retriedParent = null;
        _lastTicket += skipped;   // keeps (ticket - _parentsFrom) equal to the ancestor's level
        CreateContainers((int)skipped, effects);
        _parentsTo = _lastTicket;
    }

    private void CreateGuessedParents(RecipeEffects effects)
    {
        var levels = Path.Count((byte)'/');
        CreateContainers(skippedLevels: Math.Max(levels - GuessedParents, _settings.ChrootLevels), effects);
        _guessesTo = _lastTicket;
    }

    private void CreateContainers(int skippedLevels, RecipeEffects effects)
    {
        var path = _settings.Path.Span;
        var level = 0;
        for (var end = 1; end < path.Length; end++)
        {
            var isEndOfName = end + 1 == path.Length || path[end + 1] == '/';
            if (!isEndOfName)
                continue;
            level++;
            if (level <= skippedLevels)
                continue;
            var start = effects.Writer.Position;
            RequestRecord.Create(effects.Writer, path[..(end + 1)], default, Acl, ZnodeKind.Container);
            Request(OpCode.CreateContainer, effects, start);
        }
    }

    /// <summary>Finds out whether a create whose reply was lost took effect, by listing the queue for the contender's prefix.</summary>
    /// <remarks>
    /// A contender must never have two znodes in the queue. A sequential create is not idempotent, so simply retrying it would deadlock the
    /// queue (planted bug <c>CreatedTwice</c>):
    /// <list type="number">
    /// <item>The create is committed as lock-7, but the connection drops before the reply.</item>
    /// <item>The client resumes its session and retries. It gets lock-8, and waits for lock-7.</item>
    /// <item>Nobody releases lock-7, so all later contenders are blocked for as long as the session lives.</item>
    /// </list>
    /// <para>The search is conclusive, because the old create can no longer be applied once the session has been attached again. A sync
    /// comes first, because the new server may be behind the previous one. It is repeated only if it failed, since the client may allow
    /// only one outstanding request.</para>
    /// </remarks>
    private void Search(RecipeEffects effects)
    {
        if (_needsSync)
        {
            var start = effects.Writer.Position;
            RequestRecord.Path(effects.Writer, _settings.Path.Span);
            _syncing = Request(OpCode.Sync, effects, start);
            _needsSync = false;
        }
        _searching = RequestChildren(effects);
    }

    /// <summary>
    /// Reads the contender's znode to check its ephemeral owner and get its czxid, the fencing token. Also watches the znode, because
    /// another client may delete it.
    /// </summary>
    private void Verify(RecipeEffects effects)
    {
        Invariant.Holds(_ownName is not null);
        _isWatched = false;
        _verifying = Watch(_ownName, effects);
    }

    private void List(RecipeEffects effects)
    {
        Invariant.Holds(_listing == 0);
        _isQueueStale = false;
        _listing = RequestChildren(effects);
    }

    private void Delete(RecipeEffects effects)
    {
        Invariant.Holds(_phase == Phase.Releasing && _ownName is not null);
        _deleting = HasTwin ? RequestPairDelete(effects) : RequestDelete(_ownName, effects);
    }

    private ulong RequestDelete(ReadOnlySpan<byte> name, RecipeEffects effects)
    {
        var start = effects.Writer.Position;
        RequestRecord.Versioned(effects.Writer, PathOf(name), version: -1);
        return Request(OpCode.Delete, effects, start);
    }

    /// <summary>
    /// Reads and watches the given queue znode. It uses <c>getData</c> rather than <c>exists</c>, because on an already deleted znode
    /// <c>exists</c> would leave a watch that never fires.
    /// </summary>
    private ulong Watch(ReadOnlySpan<byte> name, RecipeEffects effects)
    {
        var start = effects.Writer.Position;
        RequestRecord.Read(effects.Writer, PathOf(name), watch: true);
        return Request(OpCode.GetData, effects, start);
    }

    private ulong RequestChildren(RecipeEffects effects)
    {
        var start = effects.Writer.Position;
        RequestRecord.Read(effects.Writer, _settings.Path.Span, watch: false);
        return Request(OpCode.GetChildren, effects, start);
    }

    private ulong Request(OpCode op, RecipeEffects effects, int start)
    {
        effects.Request(++_lastTicket, op, start);
        return _lastTicket;
    }

    private byte[] PathOf(ReadOnlySpan<byte> name)
    {
        var path = new byte[_settings.Path.Length + 1 + name.Length];
        _settings.Path.Span.CopyTo(path);
        path[_settings.Path.Length] = (byte)'/';
        name.CopyTo(path.AsSpan(_settings.Path.Length + 1));
        return path;
    }

    /// <summary>Returns the given path relative to the queue's parent znode, or an empty span if it is not below that znode.</summary>
    private ReadOnlySpan<byte> NameIn(ReadOnlySpan<byte> path)
    {
        var length = _settings.Path.Length;
        return path.Length > length && path[length] == '/' && path.StartsWith(_settings.Path.Span) ? path[(length + 1)..] : default;
    }
}
