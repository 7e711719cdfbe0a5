using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>A recovery that changes no file. Reads are passed on to the host; other requests are answered as if they succeeded.</summary>
internal sealed class ReadOnlyRecovery(Recovery recovery)
{
    private Effects _requests = new();
    private Effects _requestsInProgress = new();

    /// <summary>Starts the recovery. The effects only list and read files.</summary>
    public void Begin(Effects effects)
    {
        recovery.Begin(_requests);
        PassOn(effects);
    }

    /// <summary>Processes the completion of a disk request and continues.</summary>
    public void Completed(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects effects)
    {
        recovery.Completed(ticket, outcome, bytes, _requests);
        PassOn(effects);
    }

    private void PassOn(Effects effects)
    {
        while (_requests.Count > 0)
        {
            (_requests, _requestsInProgress) = (_requestsInProgress, _requests);
            for (var i = 0; i < _requestsInProgress.Count; i++)
            {
                ref readonly var request = ref _requestsInProgress[i];
                if (request.Kind == EffectKind.DiskList)
                    effects.DiskList(request.Ticket);
                else if (request.Kind == EffectKind.DiskRead)
                    effects.DiskRead(request.Ticket, request.Place.File, request.Place.Offset, request.Place.Length);
                else
                    recovery.Completed(request.Ticket, DiskOutcome.Done, [], _requests);
            }
            _requestsInProgress.Clear();
        }
    }
}
