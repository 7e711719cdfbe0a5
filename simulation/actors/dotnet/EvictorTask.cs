namespace Quorate.Simulation.Actors;

/// <summary>A task that deletes the znode of a contender, an instance or a group member without notice, as an operator might.</summary>
internal sealed class EvictorTask(DotnetProgram program) : DotnetTask(program)
{
    protected override async Task Round()
    {
        var parent = Any(ApiPaths.Lock, ApiPaths.ReadWriteLock, ApiPaths.Semaphore, ApiPaths.Election, ApiPaths.Service, ApiPaths.Group);
        var listed = await Send(
            new Request.Read(OpCode.GetChildren2, parent), token => Connection.GetChildrenAsync(Local(parent), token), AnswerOf);
        if (!listed.IsOk || listed.Value.Names.Count == 0)
            return;
        var path = PathRules.Child(parent, Any<string>([.. listed.Value.Names.Order(StringComparer.Ordinal)]));
        Checkers.Leases.Evicting(path);
        // Delete in a multi, so that the checkers can distinguish the eviction from a delete by the znode's owner.
        await Commit(Connection.Transaction().Delete(Local(path)), new Request.Delete(path));
    }
}
