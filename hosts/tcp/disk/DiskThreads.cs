namespace Quorate.Hosts.Tcp;

/// <summary>
/// The threads that wait for the disks: one for the journal, one for snapshots, and one for the other files. So neither a commit nor a vote
/// waits behind the flush of a snapshot. The kernel needs an order only among the requests for one file.
/// </summary>
/// <remarks>The superblock cannot share the journal's thread, because it is on the snapshot disk.</remarks>
internal sealed class DiskThreads(IDisk disk, Mailbox<QueuedInput> mailbox)
{
    /// <summary>
    /// Uses a poller, because every write wakes this thread, and a .NET event would often wake it while the signaller still holds a lock.
    /// </summary>
    private readonly DiskThread _journal = new(disk, mailbox, OperatingSystem.IsLinux() ? new SocketPoller() : null);

    private readonly DiskThread _snapshots = new(disk, mailbox), _others = new(disk, mailbox);

    /// <summary>The file of the last read that was requested. Recovery has one read outstanding at a time. Kernel thread only.</summary>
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
