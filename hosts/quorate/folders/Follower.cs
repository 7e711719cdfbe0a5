using System.Buffers.Binary;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Importing;
using Quorate.Kernel.Storage;

namespace Quorate.Cli;

/// <summary>
/// Implements <c>quorate import --follow</c> for live migration. It tails a running ZooKeeper server's transaction logs into a Quorate
/// member, which starts serving clients once it takes over from ZooKeeper.
/// </summary>
internal sealed class Follower(Func<ServerOptions> configure, ImportOptions how)
{
    /// <summary>
    /// How many times to try reading ZooKeeper's files. An attempt can fail because the running ZooKeeper purges or truncates them.
    /// </summary>
    private const int Attempts = 3;

    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10), AppendInterval = TimeSpan.FromMilliseconds(1);

    private ServerOptions _options = null!;
    private TakeoverFiles _takeover = null!;
    private ZooKeeperFiles _source = null!;
    private ZooKeeperTail _tail = null!;

    /// <summary>Tails ZooKeeper's logs until the takeover, and then runs as a normal server. Returns the exit code.</summary>
    public async Task<int> Run(Action<ILoggingBuilder> log, CancellationToken cancel)
    {
        while (true)
            try
            {
                return await Serve.Run(Prepare, log, cancel);
            }
            catch (InterruptedException e)
            {
                Console.WriteLine($"{e.Message}. Restarting the import.");
            }
    }

    /// <summary>
    /// Tells the running <c>import --follow</c> process to take over from ZooKeeper, by creating the trigger file that it polls for.
    /// </summary>
    /// <exception cref="StartRefusedException">No follower is ready.</exception>
    public static void TakeOver(ServerOptions options)
    {
        var takeover = new TakeoverFiles(options.DataDir, options.DataLogDir ?? options.DataDir);
        if (!takeover.IsCaughtUp)
            throw new StartRefusedException(takeover.IsTakenOver ? $"The member on {options.DataDir} has already taken over."
                : $"No follower on {options.DataDir} is ready. Run quorate import --follow, and wait until it prints \"Following\".");
        TakeoverSpace.Require(options, snapshotBytes: 0);
        FileSync.WriteText(takeover.Command, "");
        Console.WriteLine("This member will take over as soon as its ZooKeeper process exits. Run this command on the other members too, "
            + $"then disable and stop ZooKeeper on all of them. To cancel before then, delete {takeover.Command}.");
    }

    private ServerOptions Prepare()
    {
        _options = configure();
        var dataDir = _options.DataDir;
        var dataLogDir = _options.DataLogDir ?? _options.DataDir;
        _takeover = new(dataDir, dataLogDir);
        if (_takeover.IsTakenOver)
            return _options;
        _source = new(dataDir, dataLogDir);
        Import(dataDir, dataLogDir);
        GC.Collect();   // free the imported tree before the server loads its own copy
        return _options with { Settings = _options.Settings with { FollowsZooKeeper = true }, BeforeServing = Follow };
    }

    private void Import(string dataDir, string dataLogDir)
    {
        using var folder = new DataFolder(dataDir, dataLogDir, isImport: true);
        _takeover.BeginImport();
        var import = Read(_source, how with { Limits = _options.Limits, LeftToTail = Raft.UncommittedImports });
        TakeoverSpace.Require(_options, import.SnapshotBytes);
        NewFolder.Write(
            folder, first => _tail = import.BeginFollowing(SecureRandom.Next(), _options.Settings, first), import.Completed);
        if (!import.IsDurable)
            throw new StartRefusedException(import.Failure!);
    }

    /// <summary>Reads the snapshot and logs of a ZooKeeper server that may be running, and prints any warnings about the data.</summary>
    /// <exception cref="StartRefusedException">They cannot be imported.</exception>
    public static FolderImport Read(ZooKeeperFiles source, ImportOptions options)
    {
        for (var attempt = 1; ; attempt++)
            try
            {
                // Accept a snapshot that no log follows, because a running ZooKeeper does not create the next log file until its next
                // write.
                var import = source.Read(options with { TrustSnapshot = true });
                if (import.Refusal is { } refusal)
                    throw new StartRefusedException(refusal);
                ImportCommand.PrintNotes(import.Summary!);
                return import;
            }
            catch (StartRefusedException) when (attempt < Attempts)
            {
                Thread.Sleep(TimeSpan.FromSeconds(1));
            }
    }

    private async Task Follow(RecoveredServer server, CancellationToken cancel)
    {
        await CatchUp(server, hasEnded: false, cancel);
        _takeover.RecordCaughtUp();
        if (_source.Processes() is [])
            Console.WriteLine("Warning: No ZooKeeper process was found for this directory. If this member has taken over before, it must "
                + "not do so again: it has lost writes it acknowledged. In that case, move everything but myid out of the directory, "
                + $"start quorate serve, and run this on another member: quorate members replace {_options.Settings.Id}");
        Console.WriteLine($"Following ZooKeeper at zxid {_tail.Last}. To take over: "
            + $"quorate import --take-over {ShellText.Quoted(_options.ConfigFile!)}");
        // Keep tailing until a takeover is requested and the client port can be bound. The port acts as a lock: while this process holds
        // it, ZooKeeper cannot start here again.
        string? reported = null;
        while ((File.Exists(_takeover.Command) ? server.TryBind() : "") is { } taken)
        {
            // The operator canceled the takeover by deleting its trigger file. Restart the server, which is the only way to release any
            // ports that it has already bound.
            if (taken.Length == 0 && reported is not null)
                throw new InterruptedException("The takeover was canceled");
            if (taken.Length > 0 && taken != reported)
                Console.WriteLine($"Taking over as soon as ZooKeeper exits. {reported = taken}");
            await Task.Delay(LookInterval, cancel);
            await CatchUp(server, hasEnded: false, cancel);
        }
        // A stopping ZooKeeper closes its ports before its log, so wait for the process to exit before reading the final transactions. A
        // restarted ZooKeeper cannot append any, because it fails to bind the port before it opens a log.
        var ending = _source.Processes();
        ending.ForEach(static process => Console.WriteLine($"Waiting for ZooKeeper (process {process}) to exit."));
        for (; ending.Count > 0; ending = [.. ending.Intersect(_source.Processes())])
            await Task.Delay(LookInterval, cancel);
        await CatchUp(server, hasEnded: true, cancel);
        if (!configure().Settings.Ensemble.SequenceEqual(_options.Settings.Ensemble))
            throw new InterruptedException("The cluster membership has changed");
        var epoch = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(epoch, _source.AcceptedEpoch());
        server.Request(OperatorRequest.TakeOver, epoch);
        await Until(server, static kernel => !kernel.Raft.IsImporting, cancel);
        _takeover.Commit(_tail.Last);
        Console.WriteLine($"Took over from ZooKeeper at zxid {_tail.Last}. Clients will be served as soon as a majority has taken over.");
    }

    private async Task CatchUp(RecoveredServer server, bool hasEnded, CancellationToken cancel)
    {
        var hasAppended = false;
        do
        {
            _tail.Begin(new(_source.SnapshotNames(), _source.LogNames()), hasEnded);
            while (_tail.Wanted is var (file, offset, length))
                _tail.Give(_source.ReadLog(file, offset, length));
            if (_tail.Error is { } error)
                throw new StartRefusedException(error.ToString());
            if (_tail.Interruption is { } interruption)
                throw new InterruptedException(interruption);
            if (_tail.Found.IsEmpty)
                continue;
            server.Request(OperatorRequest.Import, _tail.Found);
            await Until(server, kernel => kernel.LogEnd == Chain.PositionOf(_tail.Last).Index, cancel);
            hasAppended = true;
        }
        while (!_tail.IsAtEnd);
        // A failed write ends the kernel, which only a query notices. Without this one, a quiet ZooKeeper would hide the failure until it
        // has stopped.
        if (hasAppended && !hasEnded)
            await Until(server, static kernel => kernel.Flushed.Index == kernel.LogEnd, cancel);
    }

    private static async Task Until(RecoveredServer server, Func<Server, bool> holds, CancellationToken cancel)
    {
        while (!await server.Queries.Ask(holds))
            await Task.Delay(AppendInterval, cancel);
    }

    /// <summary>
    /// Thrown to stop the server and restart the import from scratch, for example when the imported data no longer matches ZooKeeper's
    /// files.
    /// </summary>
#pragma warning disable CA1032, CA1064 // Only this class throws and catches it.
    private sealed class InterruptedException(string message) : Exception(message);
#pragma warning restore CA1032, CA1064
}
