namespace Quorate.Kernel.Clients;

internal sealed partial class Requests
{
    public Ring<Request>.UncountedItems Uncounted => _queue.Uncounted;

    public void CheckInvariants(bool isConnected)
    {
        var watches = 0;
        var waitingBytes = 0;
        foreach (ref readonly var request in Uncounted)
        {
            Invariant.Holds(request.IsSent == isConnected);
            Invariant.Holds(request.IsSent || request.Ticket != NoTicket);
            if (request.IsAboutWatch || !request.IsSent)
                Invariant.Holds(request.Length == request.RecordBytes);
            if (request.Length > 0)
                Invariant.Holds(_records.Contains(request.Position, request.Length));
            watches += request.IsAboutWatch ? 1 : 0;
            waitingBytes += request.IsSent ? 0 : request.Length;
        }
        Invariant.Holds(watches == _watches);
        Invariant.Holds(waitingBytes == _waitingBytes && waitingBytes <= settings.WaitingBytesMax);
    }
}
