namespace Quorate.Hosts.Tcp;

/// <summary>
/// The disk I/O threads: one for the journal, one for snapshots, and one for the other files, so that neither a commit nor a vote waits for
/// a snapshot flush. This is safe because the kernel relies on ordering only among requests for the same file.
/// </summary>
/// <remarks>The superblock is on the same disk as the snapshots, so writing it on the journal's thread could stall commits.</remarks>
internal sealed class DiskThreads(IDisk disk, Mailbox<QueuedInput> mailbox)
{
    /// <summary>
    /// The journal's thread, which every write wakes. It waits in a poller, because a .NET event would often wake it while the signalling
    /// thread still holds a lock, and it would block again.
    /// </summary>
    private readonly DiskThread _journal = new(disk, mailbox, OperatingSystem.IsLinux() ? new SocketPoller() : null);

    private readonly DiskThread _snapshots = new(disk, mailbox), _others = new(disk, mailbox);

    /// <summary>
    /// The file that the latest read request was for. Recovery issues one read at a time, so this is the file that it is reading. Kernel
    /// thread only.
    /// </summary>
    public DiskFile LastRead { get; private set; }

    public void Start()
    {
        _journal.Start();
        _snapshots.Start();
        _others.Start();
    }

    /// <inheritdoc cref="DiskThread.Begin"/>
    public void Begin(in Effect request, ReadOnlySpan<byte> bytes)
    {
        if (request.Kind == EffectKind.DiskRead)
            LastRead = request.Place.File;
        ThreadOf(request.Place.File).Begin(request, bytes);
    }

    /// <inheritdoc cref="DiskThread.Submit"/>
    public void Submit()
    {
        _journal.Submit();
        _snapshots.Submit();
        _others.Submit();
    }

    /// <summary>Executes the queued requests, ends the threads, and closes the files.</summary>
    public void Stop()
    {
        _journal.Stop();
        _snapshots.Stop();
        _others.Stop();
        disk.Dispose();
    }

    private DiskThread ThreadOf(DiskFile file) => file.Kind switch
    {
        DiskFileKind.Journal or DiskFileKind.TailMark => _journal,
        DiskFileKind.Snapshot => _snapshots,
        _ => _others,
    };
}
