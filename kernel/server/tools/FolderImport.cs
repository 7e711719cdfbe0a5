using Quorate.Kernel.Importing;
using Quorate.Kernel.Storage;
using Quorate.Kernel.Trees;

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
public sealed record ImportSummary(
    string Snapshot, int Transactions, int Znodes, int Sessions, int Ephemerals, Zxid LastZxid,
    IReadOnlyList<UnusableIdentity> UnusableIdentities, IReadOnlyList<string> Notes);

/// <summary>Imports a ZooKeeper data folder: reads its files in sequence, then writes a new data folder for a server.</summary>
/// <remarks>
/// Does no I/O: <see cref="Wanted"/> names the file needed next, and writes are returned as effects. Nothing is written unless all files
/// could be read.
/// </remarks>
public sealed class FolderImport
{
    private readonly ZooKeeperImport _import;
    private readonly List<string> _notes = [];
    private uint _epoch;
    private ImportError? _error;
    private BootstrapImage? _image;

    /// <summary>Creates an import.</summary>
    /// <param name="snapshotNames">The names of all files in <c>dataDir/version-2</c>.</param>
    /// <param name="logNames">The names of all files in <c>dataLogDir/version-2</c>. They are the same names unless the logs have a folder
    /// of their own.</param>
    /// <param name="options">The operator's options.</param>
    public FolderImport(IEnumerable<string> snapshotNames, IEnumerable<string> logNames, ImportOptions options)
    {
        _import = new(new(snapshotNames, logNames), options);
        Conclude();
    }

    /// <summary>The file needed next, decompressed; null if no more are needed.</summary>
    public ZooKeeperFile? Wanted => _import.Wanted;

    /// <summary>Why the folder cannot be imported: file, position and remedy. Null while no error has been found.</summary>
    public string? Refusal => (_import.Error ?? _error)?.ToString();

    /// <summary>
    /// What the import found, available once all files have been read. It is also available for a folder that is readable but refused.
    /// </summary>
    public ImportSummary? Summary { get; private set; }

    /// <summary>Whether the new folder is complete and durable.</summary>
    public bool IsDurable => _image is { IsDurable: true };

    /// <summary>Why the new folder could not be written; null if there was no error.</summary>
    public string? Failure => _image?.Failure;

    /// <summary>
    /// Takes the text of <c>acceptedEpoch</c> or <c>currentEpoch</c> if the folder has them. A member may have accepted an epoch that had
    /// no transactions yet, and its clients have seen zxids of that epoch. Call this before you give the last file.
    /// </summary>
    public void AddEpoch(string name, ReadOnlySpan<byte> text)
    {
        if (ZooKeeperFolder.TryParseNumber(text, out var epoch) && epoch is >= 0 and <= uint.MaxValue)
            _epoch = Math.Max(_epoch, (uint)epoch);
        else
            _notes.Add($"{name} does not contain a number and is ignored.");
    }

    /// <summary>Takes the bytes of the wanted file. The bytes of a snapshot must not change afterwards; those of a log may.</summary>
    public void Give(ReadOnlyMemory<byte> bytes)
    {
        _import.Give(bytes);
        Conclude();
    }

    /// <summary>Plans the start of the new ensemble, once all files have been read. All sessions continue.</summary>
    /// <param name="now">The wall clock.</param>
    public Cutover CutoverAt(WallTime now) =>
        new(now, Epoch(_import.Tree!), written: new(0), termsAwaited: 1, termsLeftOut: 0, ended: default);

    /// <summary>
    /// Starts writing the new folder, which must be empty. The server that uses it bootstraps an ensemble from the imported state, alone or
    /// with members whose folders are empty. Every effect is a disk request and must be completed.
    /// </summary>
    /// <param name="seed">The seed of all random numbers.</param>
    /// <param name="cutover">The result of <see cref="CutoverAt"/>.</param>
    /// <param name="effects">Receives the disk requests.</param>
    public void Begin(ulong seed, Cutover cutover, Effects effects)
    {
        Invariant.Holds(Summary is not null && Refusal is null && _image is null);
        var random = new SeededRandom(seed);
        var state = BootstrapState.Of(_import.Tree!, Epoch(_import.Tree!), random.Next());
        _image = new(state, SuperblockState.ForNewDisk(random) with { Term = cutover.Term });
        _image.Begin(effects);
    }

    /// <summary>Processes the completion of a disk request and continues.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, Effects effects) => _image!.Completed(ticket, outcome, effects);

    private Term Epoch(ImportedTree tree) => new(Math.Max(_epoch, tree.LastZxid.Epoch.Value));

    /// <summary>Notes the znode that needs the largest request, if that exceeds the default of jute.maxbuffer.</summary>
    private void NoteLargestZnode(ImportedTree tree)
    {
        const int setDataOverhead = 5 * sizeof(int);   // xid, opcode, two lengths and the version
        var (path, bytes) = (ReadOnlyMemory<byte>.Empty, new Limits().FrameBytes);
        foreach (var node in tree.Nodes)
            if (setDataOverhead + Math.Max(1, node.Path.Length) + node.Data.Length is var request && request > bytes)
                (path, bytes) = (node.Path.IsEmpty ? "/"u8.ToArray() : node.Path, request);
        if (!path.IsEmpty)
            _notes.Add($"Writing {System.Text.Encoding.UTF8.GetString(path.Span)} takes {bytes} bytes, more than jute.maxbuffer allows by "
                + "default. Quorate does not see the options of ZooKeeper's JVM: set jute.maxbuffer in every zoo.cfg to the value there, "
                + $"at least {bytes}.");
    }

    private void Conclude()
    {
        if (_import.Tree is not { } tree)
            return;
        _error = BootstrapState.Check(tree, Epoch(tree)) ?? _import.MissingLogs;
        if (tree.Find(SystemNodes.Config) is { Data.IsEmpty: false })
            _notes.Add("The members in /zookeeper/config are not imported. The configuration of the new servers "
                + "defines the new ensemble.");
        NoteLargestZnode(tree);
        var unusable = UnusableAcls.In(tree);
        if (UnusableAcls.Note(unusable) is { } note)
            _notes.Add(note);
        Summary = new(
            _import.Snapshot, _import.Transactions, tree.Count, tree.SessionCount, tree.EphemeralCount, tree.LastZxid,
            unusable, [.. _import.Notes, .. _notes]);
    }
}
