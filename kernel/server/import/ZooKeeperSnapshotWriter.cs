using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Trees;

namespace Quorate.Kernel.Importing;

/// <summary>Serializes a state machine as a ZooKeeper snapshot file, one chunk at a time.</summary>
/// <remarks>
/// The file ends after the first checksum. ZooKeeper 3.6 appends a digest of the tree and 3.9 the last zxid, but each server expects only
/// the parts that its own settings enable. Only a file without them can be read by every version with all settings.
/// </remarks>
/// <param name="machine">The state machine. It must not change until the last chunk is written.</param>
internal sealed class ZooKeeperSnapshotWriter(Machine machine)
{
    private const int PortionBytes = 1 << 20;

    private readonly Arena _portion = new(PortionBytes);
    private Adler32 _adler = new();
    private int _next = Tree.Root;

    /// <summary>Returns the next chunk of the file, which is valid until the following call; empty at the end of the file.</summary>
    public ReadOnlySpan<byte> Next()
    {
        _portion.Clear();
        if (_next == Tree.None)
            return [];
        var writer = new JuteWriter(_portion);
        if (_next == Tree.Root)
            WriteHead(writer);
        while (_next != Tree.None && _portion.Length < PortionBytes)
        {
            WriteZnode(writer, _next);
            _next = machine.Tree.NextInSubtree(_next, Tree.Root);
        }
        if (_next == Tree.None)
            writer.Buffer(ZooKeeperSnapshot.End);
        _adler.Append(_portion.Written);
        if (_next == Tree.None)
        {
            writer.Long(_adler.Value);
            writer.Buffer(ZooKeeperSnapshot.End);
        }
        return _portion.Written;
    }

    private void WriteHead(JuteWriter writer)
    {
        writer.Int(ZooKeeperSnapshot.Magic);
        writer.Int(ZooKeeperSnapshot.FormatVersion);
        writer.Long(ZooKeeperSnapshot.NoDatabaseId);
        WriteSessions(writer);
        WriteAcls(writer);
    }

    /// <summary>Writes the sessions with the longest timeout that a client may assume, so that no ephemeral is deleted early.</summary>
    private void WriteSessions(JuteWriter writer)
    {
        writer.Int(machine.Sessions.Count);
        for (var row = 0; row < machine.Sessions.Rows; row++)
        {
            ref readonly var session = ref machine.Sessions[row];
            if (session.Id == SessionId.None)
                continue;
            writer.Long(session.Id.Value);
            writer.Int(Math.Max(session.TimeoutMilliseconds, session.OwnerTimeoutMilliseconds));
        }
    }

    private void WriteAcls(JuteWriter writer)
    {
        var tree = machine.Tree;
        var isWritten = new bool[machine.Tree.Acls.HighWater];
        var count = 0;
        isWritten[AclTable.OpenToAll] = true;
        var gap = writer.Gap();
        for (var slot = Tree.Root; slot != Tree.None; slot = tree.NextInSubtree(slot, Tree.Root))
        {
            var acl = tree.AclOf(slot);
            if (isWritten[acl])
                continue;
            isWritten[acl] = true;
            writer.Long(acl);
            writer.Raw(tree.Acls.BytesOf(acl));
            count++;
        }
        writer.Patch(gap, count);
    }

    private void WriteZnode(JuteWriter writer, int slot)
    {
        var tree = machine.Tree;
        var acl = machine.Tree.AclOf(slot);
        var path = slot == Tree.Root ? [] : tree.PathOf(slot);
        var data = tree.DataOf(slot, out var isNull);
        // Leave /zookeeper/config empty, because ZooKeeper fills it with the members of its own ensemble.
        var isConfig = path.SequenceEqual(SystemNodes.Config);
        writer.Buffer(path);
        writer.Buffer(isConfig ? [] : data, isNull && !isConfig);
        writer.Long(acl == AclTable.OpenToAll ? ZooKeeperSnapshot.OpenToAll : acl);
        var stat = tree.StatOf(slot);
        writer.Long(stat.Czxid.Value);
        writer.Long(stat.Mzxid.Value);
        writer.Long(stat.Ctime);
        writer.Long(stat.Mtime);
        writer.Int(stat.Version);
        writer.Int(tree.ChildrenCreatedOf(slot));
        writer.Int(stat.Aversion);
        writer.Long(tree.OwnerOf(slot));
        writer.Long(stat.Pzxid.Value);
    }
}
