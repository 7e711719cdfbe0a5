using Quorate.Simulation;
using Quorate.Simulation.Actors;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;

namespace Quorate.Tests.Simulation;

/// <summary>Tests that the random scenarios for the .NET client (the "dotnet" world) reach particular code paths.</summary>
[Slow]
public sealed class DotnetWorldTests
{
    private static readonly string[] Queues = [ApiPaths.Lock, ApiPaths.ReadWriteLock, ApiPaths.Semaphore, ApiPaths.Election];

    [Fact]
    public void Random_scenarios_cover_both_Ok_and_NodeExists_when_a_client_optimistically_creates_a_lock_path()
    {
        HashSet<ErrorCode> unreached = [ErrorCode.Ok, ErrorCode.NodeExists];
        for (ulong seed = 1; seed <= 300 && unreached.Count > 0; seed++)
        {
            var scenario = WorldKinds.Named("dotnet").Expand(seed);
            if (!scenario.Clients[0].Tasks.Contains(DotnetTaskKind.Lock))
                continue;
            var world = new World(scenario);
            Assert.Null(world.Run().Violation);
            unreached.ExceptWith(RepliesToGuesses(world.HistoryCheckers.History.Operations));
        }
        Assert.Empty(unreached);
    }

    /// <summary>
    /// Returns the result codes of optimistic creates, in which a session creates a lock's parent znode before any NoNode reply has shown
    /// that it is missing.
    /// </summary>
    private static IEnumerable<ErrorCode> RepliesToGuesses(IEnumerable<Operation> operations)
    {
        var foundMissing = new HashSet<(SessionId Session, string Queue)>();
        foreach (var operation in operations)
        {
            if (operation is not { Request: Request.Create create, Answer: { } answer })
                continue;
            if (Array.Find(Queues, queue => ApiPaths.IsWithin(create.Path, queue)) is not { } path)
                continue;
            if (answer.Error == ErrorCode.NoNode)
                foundMissing.Add((operation.Session, path));
            else if (create.Path == path && !foundMissing.Contains((operation.Session, path)))
                yield return answer.Error;
        }
    }
}
