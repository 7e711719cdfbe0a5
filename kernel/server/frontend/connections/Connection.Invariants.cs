using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

internal sealed partial class Connection
{
    /// <summary>Whether the connection has a replicated session.</summary>
    public bool IsAttached => State is ConnectionState.Established or ConnectionState.Closing;

    /// <summary>The number of unanswered pings. Pings count as unanswered frames, but never enter the request queue.</summary>
    public int UnansweredPings => IsAttached ? Traffic.Unanswered - Requests.Count : 0;

    public void CheckInvariants()
    {
        Invariant.Holds(!IsGone && IsAttached == (Row != Sessions.None));
        Invariant.Holds(_earlyFrames is null || State == ConnectionState.Connecting);
        Invariant.Holds(Requests.Count == 0 || IsAttached || IsReadOnly);
        Requests.CheckInvariants(orderedPings: AsksForConfirmedPongs ? 0 : UnansweredPings);
        Statistics.CheckInvariants();
        CheckUnanswered();

        // The recorded buffer size is only an upper bound: it is updated when a frame arrives, and the buffers may have shrunk since.
        Invariant.Holds(State == ConnectionState.Fresh || Traffic.BufferBytes >= BufferBytes);
    }

    private void CheckUnanswered()
    {
        var frames = Requests.Count;
        var bytes = 0;
        foreach (ref readonly var request in Requests.Uncounted)
            bytes += RequestHeader.Length + request.Length;
        var early = new JuteReader(_earlyFrames is null ? [] : _earlyFrames.Written);
        while (!early.Rest.IsEmpty && !early.Failed)
        {
            frames++;
            bytes += early.Buffer(out _).Length;
            early.Bool();
        }
        if (UnansweredPings > 0)
            Invariant.Holds(Traffic.UnansweredBytes >= bytes + UnansweredPings * RequestHeader.Length);
        else
            Invariant.Holds(Traffic.Unanswered == frames && Traffic.UnansweredBytes == bytes);
    }
}
