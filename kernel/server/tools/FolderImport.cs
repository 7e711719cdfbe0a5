using Quorate.Kernel.Importing;
using Quorate.Kernel.Members;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>A description of an import.</summary>
/// <param name="Snapshot">The name of the ZooKeeper snapshot; empty if there was none.</param>
/// <param name="Transactions">The number of transactions applied from the logs.</param>
/// <param name="Znodes">The number of znodes, system nodes included.</param>
/// <param name="Sessions">The number of open sessions.</param>
/// <param name="Ephemerals">The number of ephemerals.</param>
/// <param name="LastZxid">The zxid of the last transaction.</param>
/// <param name="UnusableIdentities">The number of identities in ACLs that no client can authenticate with Quorate, such as those of the
/// scheme sasl.</param>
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
    /// <summary>The index of an imported state.</summary>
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

    /// <summary>The file needed next, decompressed; null if no more are needed.</summary>
    public ZooKeeperFile? Wanted => _import.Wanted;

    /// <summary>Why the directory cannot be imported: file, position and remedy. Null while no error has been found.</summary>
    public string? Refusal => (_import.Error ?? _error)?.ToString();

    /// <summary>The import's summary, available once all files have been read, even if the import is then rejected.</summary>
    public ImportSummary? Summary { get; private set; }

    /// <summary>The limits that the data exceeds. They are also among the notes of the summary.</summary>
    internal IReadOnlyList<string> ExceededLimits { get; private set; } = [];

    /// <summary>The note about znodes that no client can use because their ACL is lost; null if there are none.</summary>
    internal string? LostAcls => _import.State?.LostAcls;

    /// <summary>Whether the new directory is complete and durable.</summary>
    public bool IsDurable => _image is { IsDurable: true };

    /// <summary>Why the new directory could not be written; null if there was no error.</summary>
    public string? Failure => _image?.Failure;

    /// <summary>
    /// Takes the text of <c>acceptedEpoch</c> or <c>currentEpoch</c> if the directory has them. A member may have accepted an epoch that
    /// had no transactions yet, and its clients have seen zxids of that epoch. Call this before you give the last file.
    /// </summary>
    public void AddEpoch(string name, ReadOnlySpan<byte> text)
    {
        if (ZooKeeperFolder.TryParseNumber(text, out var epoch) && epoch is >= 0 and <= uint.MaxValue)
            _epoch = Math.Max(_epoch, (uint)epoch);
        else
            _notes.Add($"{name} does not contain a number and is ignored.");
    }

    /// <summary>Reads the wanted file, which is not needed afterwards.</summary>
    public void Give(FileBytes bytes)
    {
        _import.Give(bytes);
        Conclude();
    }

    /// <summary>Plans the start of the new ensemble, once all files have been read. All sessions continue.</summary>
    /// <param name="now">The wall clock.</param>
    public Cutover CutoverAt(WallTime now) => new(now, Epoch, written: new(0), termsAwaited: 1, termsLeftOut: 0, ended: default);

    /// <summary>
    /// Starts writing the new directory, which must be empty. The server that uses it bootstraps an ensemble from the imported state, alone
    /// or with members whose directories are empty. Every effect is a disk request and must be completed.
    /// </summary>
    /// <param name="seed">The seed of all random numbers.</param>
    /// <param name="cutover">The result of <see cref="CutoverAt"/>.</param>
    /// <param name="effects">Receives the disk requests.</param>
    public void Begin(ulong seed, Cutover cutover, Effects effects)
    {
        Invariant.Holds(Summary is not null && Refusal is null && _image is null);
        // The state looks as if the first entry of a log had created everything. The first election begins a later term than the epoch of
        // this entry, so no zxid repeats. The time of the entry is 0, so that a clock that was once wrong does not affect later leaders.
        State.Machine.MoveTo(new(Index, Epoch, default), State.LastZxid);
        _image = new(State.Machine, SuperblockState.ForNewDisk(new(seed)) with { Term = cutover.Term });
        _image.Begin(effects);
    }

    /// <summary>
    /// Starts writing the data directory of a member that follows ZooKeeper, like <see cref="Begin"/>. Returns the reader of later
    /// transactions.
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
