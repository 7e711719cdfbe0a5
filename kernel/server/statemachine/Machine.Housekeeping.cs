using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>The part of the state machine that deletes empty containers and expired TTL znodes.</summary>
internal sealed partial class Machine
{
    /// <summary>
    /// Deletes a container or TTL znode that the leader's container cleaner found unused. The znode is kept if it has since been recreated
    /// or has gained data or children, or if it is not yet due for deletion at the log entry's timestamp.
    /// </summary>
    private Outcome DeleteUnused(WallTime time, UnusedZnode unused, Changes changes)
    {
        var zxid = TakeZxid();
        var slot = Tree.Find(unused.Path);
        if (slot == Tree.None || Tree.CzxidOf(slot) != unused.Czxid)
            return new(ApplyStatus.Applied, ErrorCode.NoNode, zxid, SessionId.None, 0, default);
        if (ContainerRules.KeepsData(Tree, slot) || !ContainerRules.MayDelete(Tree, slot, time))
            return new(ApplyStatus.Applied, ErrorCode.NotEmpty, zxid, SessionId.None, 0, default);
        var parent = Tree.ParentOf(slot);
        var isExpiry = EphemeralType.IsTtl(Tree.OwnerOf(slot));
        Tree.Begin();
        Remove(slot, zxid, changes);
        if (isExpiry && Tree.ChildCountOf(parent) == 0 && ContainerRules.KeepsData(Tree, parent))
            Tree.MarkExpired(parent);
        Tree.Commit();
        return new(ApplyStatus.Applied, ErrorCode.Ok, zxid, SessionId.None, 0, default);
    }

    /// <summary>
    /// Handles a client's request to delete a container or TTL znode. The leader's own deletions ignore ACLs. A client needs DELETE on the
    /// parent, as for any other delete.
    /// </summary>
    private ErrorCode DeleteContainer(in RequestContext requester, scoped ref JuteReader reader, Changes changes)
    {
        var request = PathRequest.Read(ref reader);
        if (reader.Failed || request.PathIsNull)
            return ErrorCode.MarshallingError;
        if (!Paths.MayBeDeleted(request.Path))
            return ErrorCode.BadArguments;
        var slot = Tree.Find(request.Path);
        if (slot == Tree.None)
            return ErrorCode.NoNode;
        if (!IsAllowed(requester, Tree.ParentOf(slot), Permissions.Delete))
            return ErrorCode.NoAuth;
        if (Tree.ChildCountOf(slot) > 0)
            return ErrorCode.NotEmpty;
        var owner = Tree.OwnerOf(slot);
        if (owner != EphemeralType.Container && !EphemeralType.IsTtl(owner))
            return ErrorCode.BadVersion;
        Remove(slot, requester.Zxid, changes);
        return ErrorCode.Ok;
    }
}
