using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Postpones session expiry while clients are waiting to be admitted by any member, since they cannot ping until they are connected
/// (docs/design/sessions.md#postponed-expiry).
/// </summary>
internal sealed class ExpiryPostponement(ServerContext context, Lifecycle lifecycle)
{
    /// <summary>
    /// How long expiry stays postponed after the last waiting client is gone. A client sleeps for up to 2 s between connection attempts,
    /// and no member sees it waiting during that time.
    /// </summary>
    public static readonly TimeSpan Linger = TimeSpan.FromSeconds(2);

    private Instant _reportAt = Instant.Origin;
    private bool _clientsWaitHere;

    private bool MayPostpone => lifecycle.IsRecovered && lifecycle.IsInEnsemble;

    /// <summary>Records whether this member's host has client connections that are waiting to be admitted.</summary>
    public void Changed(bool clientsWaitHere)
    {
        if (_clientsWaitHere)
            Postpone();
        _clientsWaitHere = clientsWaitHere;
    }

    /// <summary>Postpones session expiry until <c>Linger</c> from now, because clients are waiting to be admitted by some member.</summary>
    public void Postpone()
    {
        if (MayPostpone)
            context.Front.Expiry.PostponeUntil(context.Now.Instant + Linger);
    }

    /// <summary>
    /// While clients are waiting to be admitted here, keeps postponing session expiry and tells the other members to do the same. Call it
    /// before checking for expired sessions.
    /// </summary>
    public void Advance(Effects effects)
    {
        if (!_clientsWaitHere || !MayPostpone || lifecycle.IsExcluded)
            return;
        Postpone();
        if (context.Now.Instant < _reportAt)
            return;

        // Notify every member, because any of them may be the next leader.
        _reportAt = context.Now.Instant + context.Settings.HeartbeatInterval;
        for (var peer = context.Links.NextAfter(default); peer != default; peer = context.Links.NextAfter(peer))
            context.Links.Send(peer, PeerKind.ClientsWait, [], effects);
    }
}
