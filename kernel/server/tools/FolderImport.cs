using Quorate.Kernel.Importing;
using Quorate.Kernel.Members;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>A description of an import.</summary>
/// <param name="Snapshot">The name of the ZooKeeper snapshot; empty if there was none.</param>
/// <param name="Transactions">The number of transactions applied from the logs.</param>
/// <param name="Znodes">The number of znodes, system nodes included.</param>
/// <param name="Sessions">The number of open sessions.</param>
/// <param name="Ephemerals">The number of ephemerals.</param>
/// <param name="LastZxid">The zxid of the last transaction.</param>
/// <param name="UnusableIdentities">The identities in ACLs that no client can authenticate as in Quorate.</param>
/// <param name="Notes">Findings that are not errors but that an operator should know.</param>
internal sealed record ImportSummary(
    string Snapshot, int Transactions, int Znodes, int Sessions, int Ephemerals, Zxid LastZxid,
    IReadOnlyList<UnusableIdentity> UnusableIdentities, IReadOnlyList<string> Notes);

/// <summary>Imports a ZooKeeper data directory: reads its files in sequence, then writes a new data directory for a server.</summary>
/// <remarks>
/// Does no I/O: <see cref="Wanted"/> names the file needed next, and writes are returned as effects. Nothing is written unless all files
/// could be read.
/// </remarks>
internal sealed class FolderImport
{
    /// <summary>The log index that is assigned to an imported state, as if a single entry had created it.</summary>
    internal static readonly LogIndex Index = new(1);

    private readonly ZooKeeperImport _import;
    private readonly Limits _limits;
    private readonly List<string> _notes = [];
    private uint _epoch;
    private ImportError? _error;
    private BootstrapImage? _image;

    /// <summary>Creates an import.</summary>
    /// <param name="snapshotNames">The names of all files in <c>dataDir/version-2</c>.</param>
    /// <param name="logNames">The names of all files in <c>dataLogDir/version-2</c>. They are the same names unless the logs have a
    /// directory of their own.</param>
    /// <param name="options">The operator's options.</param>
    public FolderImport(IEnumerable<string> snapshotNames, IEnumerable<string> logNames, ImportOptions options)
    {
        _import = new(new(snapshotNames, logNames), options);
        _limits = options.Limits;
        Conclude();
    }

    /// <summary>
    /// The ZooKeeper file that the caller must read, decompress and pass to <c>Give</c> next; null if no more are needed.
    /// </summary>
    public ZooKeeperFile? Wanted => _import.Wanted;

    /// <summary>Why the directory cannot be imported: file, position and remedy. Null while no error has been found.</summary>
    public string? Refusal => (_import.Error ?? _error)?.ToString();

    /// <summary>The import's summary, available once all files have been read, even if the import is then rejected.</summary>
    public ImportSummary? Summary { get; private set; }

    /// <summary>A warning for each limit that the imported data exceeds. The summary's notes include these warnings too.</summary>
    internal IReadOnlyList<string> ExceededLimits { get; private set; } = [];

    /// <summary>The note about znodes that no client can use because their ACL is lost; null if there are none.</summary>
    internal string? LostAcls => _import.State?.LostAcls;

    /// <summary>An upper estimate of the size of the imported state's snapshot, available with the summary.</summary>
    internal long SnapshotBytes => StateBudget.BytesOf(State.Machine.Tree);

    /// <summary>Whether the new directory is complete and durable.</summary>
    public bool IsDurable => _image is { IsDurable: true };

    /// <summary>Why the new directory could not be written; null if there was no error.</summary>
    public string? Failure => _image?.Failure;

    /// <summary>
    /// Reads ZooKeeper's <c>acceptedEpoch</c> or <c>currentEpoch</c> file. The new cluster must start above that epoch, because clients may
    /// have seen its zxid even if it has no transactions. Call this before passing the last file to <c>Give</c>.
    /// </summary>
    public void AddEpoch(string name, ReadOnlySpan<byte> text)
    {
        if (ZooKeeperFolder.TryParseNumber(text, out var epoch) && epoch is >= 0 and <= uint.MaxValue)
            _epoch = Math.Max(_epoch, (uint)epoch);
        else
            _notes.Add($"{name} does not contain a number and is ignored.");
    }

    /// <summary>Processes the contents of the file that <c>Wanted</c> names. The caller may release the bytes afterward.</summary>
    public void Give(FileBytes bytes)
    {
        _import.Give(bytes);
        Conclude();
    }

    /// <summary>
    /// Plans the new cluster's initial term and startup delay. Call this after all files have been read. All imported sessions stay open.
    /// </summary>
    /// <param name="now">The wall clock.</param>
    public Cutover CutoverAt(WallTime now) => new(now, Epoch, written: new(0), termsAwaited: 1, termsLeftOut: 0, ended: default);

    /// <summary>
    /// Starts writing the imported state to an empty data directory. A server started on it bootstraps a new cluster, alone or with members
    /// whose directories are empty. The caller must execute each disk request and pass its result to <c>Completed</c>.
    /// </summary>
    /// <param name="seed">The seed of all random numbers.</param>
    /// <param name="cutover">The result of <see cref="CutoverAt"/>.</param>
    /// <param name="effects">Receives the disk requests.</param>
    public void Begin(ulong seed, Cutover cutover, Effects effects)
    {
        Invariant.Holds(Summary is not null && Refusal is null && _image is null);
        // Treat the imported state as the result of log entry 1, with ZooKeeper's last epoch as its term. The first election starts a
        // higher term, so no zxid is reused. The entry's timestamp is 0, so that a wrong clock in the past cannot affect future leaders.
        State.Machine.MoveTo(new(Index, Epoch, default), State.LastZxid);
        _image = new(State.Machine, SuperblockState.ForNewDisk(new(seed)) with { Term = cutover.Term });
        _image.Begin(effects);
    }

    /// <summary>
    /// Like <see cref="Begin"/>, but for a member that keeps following a running ZooKeeper's log until a takeover. Returns the reader for
    /// the transactions that ZooKeeper appends afterward.
    /// </summary>
    internal ZooKeeperTail BeginFollowing(ulong seed, Settings settings, Effects effects)
    {
        var position = Chain.PositionOf(State.LastZxid);
        State.Machine.MoveTo(new(position.Index, position.Term, default), State.LastZxid);
        _image = new(State.Machine, Takeover.StateOf(settings, position.Term, new(seed)), position.Chain);
        _image.Begin(effects);
        return _import.Tail();
    }

    /// <summary>Processes the completion of a disk request and continues.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects) => _image!.Completed(ticket, outcome, effects);

    private ZooKeeperState State => _import.State!;

    private Term Epoch => new(Math.Max(_epoch, State.LastZxid.Epoch.Value));

    private void Conclude()
    {
        if (_import.State?.Machine is not { } machine)
            return;
        if (Epoch.Value > Cutover.EpochMax)
            _error = new(
                "", null, $"Epoch {Epoch} is too high: zxids would run out",
                "Check that ZooKeeper itself wrote these files. " + ImportError.AnotherCopy);
        else
            _error = _import.MissingLogs;
        if (State.HadMembers)
            _notes.Add("The members in /zookeeper/config are not imported. The configuration of the new servers "
                + "defines the new cluster.");
        ExceededLimits = ImportObstacles.Sizes(machine, _limits);
        _notes.AddRange(ExceededLimits);
        if (LostAcls is not null)
            _notes.Add(LostAcls);
        if (new UnreadableParents(machine.Tree).Describe() is { } unreadable)
            _notes.Add(unreadable);
        var unusable = ImportObstacles.Identities(machine.Tree);
        if (unusable.Count > 0)
            _notes.Add(ImportObstacles.OnIdentities);
        Summary = new(
            _import.Snapshot, _import.Transactions, machine.Tree.Count, machine.Sessions.Count, machine.Tree.EphemeralCount, State.LastZxid,
            unusable, [.. _import.Notes, .. _notes]);
    }
}
