namespace Quorate.Cli.Jobs;

/// <summary>
/// The signals that have reached the processes of a job lately. One kill can reach the holder, its guard and their process group, and the
/// program must get it once. This class has no clock and does no I/O.
/// </summary>
internal sealed class SignalCopies
{
    /// <summary>How far apart the holder and the guard may notice one signal.</summary>
    public static readonly TimeSpan CopyDelayMax = TimeSpan.FromMilliseconds(500);

    /// <summary>How late they may notice one to the group. It can be long, since a signal seldom reaches the group without them.</summary>
    public static readonly TimeSpan GroupDelayMax = TimeSpan.FromSeconds(5);

    private readonly List<(int Signal, Receiver Receiver, TimeSpan Until)> _seen = [];

    private enum Receiver
    {
        Holder,
        Guard,
        Group,
    }

    /// <summary>Notes a signal to the process group. The host reports it before the copy of the holder or the guard.</summary>
    public void ReachedGroup(int signal, TimeSpan now) => _seen.Add((signal, Receiver.Group, now + GroupDelayMax));

    /// <summary>Notes a signal to the holder or the guard. Returns false if the other one has reported it already.</summary>
    public bool IsNew(int signal, bool isAtGuard, TimeSpan now, out bool toGroup)
    {
        _seen.RemoveAll(seen => seen.Until < now);
        toGroup = Take(signal, Receiver.Group);
        if (Take(signal, isAtGuard ? Receiver.Holder : Receiver.Guard))
            return false;
        _seen.Add((signal, isAtGuard ? Receiver.Guard : Receiver.Holder, now + CopyDelayMax));
        return true;
    }

    private bool Take(int signal, Receiver at) => _seen.Remove(_seen.Find(seen => (seen.Signal, seen.Receiver) == (signal, at)));
}
