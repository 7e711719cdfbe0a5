namespace Quorate.Simulation.Actors;

/// <summary>The kinds of tasks of a program that uses the .NET client.</summary>
internal enum DotnetTaskKind
{
    /// <summary>Reads, writes, transactions and pipelines.</summary>
    Calls,
    /// <summary>One-shot, persistent and recursive watches, and their removal.</summary>
    Watches,
    Cache,
    Lock,
    ReadWriteLock,
    Semaphore,
    Election,
    /// <summary>Queries and watches who leads the election, without being a candidate.</summary>
    Observer,
    Registration,
    /// <summary>Watches the list of a service's registered instances.</summary>
    View,
    Group,
    /// <summary>Deletes the znodes of lock contenders, service instances and group members, to test how their owners react.</summary>
    Evictor,
    Counter,
    Queue,
    Barrier,
    DoubleBarrier,
}

/// <summary>Creates the tasks of a program.</summary>
internal static class DotnetTasks
{
    /// <param name="kind">The kind of the task.</param>
    /// <param name="program">The program.</param>
    /// <param name="number">The position of the task in its program, from 1.</param>
    public static DotnetTask Create(DotnetTaskKind kind, DotnetProgram program, int number) => kind switch
    {
        DotnetTaskKind.Calls => new CallTask(program),
        DotnetTaskKind.Watches => new WatchTask(program),
        DotnetTaskKind.Cache => new CacheTask(program),
        DotnetTaskKind.Lock => new LockTask(program, ApiPaths.Lock),
        DotnetTaskKind.ReadWriteLock => new LockTask(program, ApiPaths.ReadWriteLock),
        DotnetTaskKind.Semaphore => new LockTask(program, ApiPaths.Semaphore),
        DotnetTaskKind.Election => new LockTask(program, ApiPaths.Election),
        DotnetTaskKind.Observer => new ObserverTask(program),
        DotnetTaskKind.Registration => new RegistrationTask(program, number),
        DotnetTaskKind.View => new ViewTask(program),
        DotnetTaskKind.Group => new GroupTask(program, number),
        DotnetTaskKind.Evictor => new EvictorTask(program),
        DotnetTaskKind.Counter => new CounterTask(program),
        DotnetTaskKind.Queue => new QueueTask(program),
        DotnetTaskKind.Barrier => new BarrierTask(program, number),
        _ => new DoubleBarrierTask(program),
    };
}
