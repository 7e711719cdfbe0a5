namespace Quorate;

// Transactions under a lock or leadership. They wait for a reply until the fence at the latest. After the fence, another client may hold
// the lock, even if no server can be reached until much later.
public sealed partial class QuorateSession
{
    private int _guarded;   // outstanding operations that need a lock or leadership

    /// <summary>When the outstanding guarded operations must end.</summary>
    private Instant GuardedDue => _guarded > 0 && !_isClosing ? _client.FenceAt : Instant.Never;

    /// <summary>Ends the outstanding transactions of a lock or leadership once its release is confirmed or has timed out.</summary>
    internal void Withdraw(ContenderHandle handle) => Process(() => WithdrawGuarded(Now, handle));

    /// <summary>Whether the lock or leadership of an operation has ended, so that it must not be sent.</summary>
    private bool IsTooLate(ClientOperation operation, Instant now) =>
        operation.RequiredLock is not null && !_isClosing && _client.FenceAt <= now;

    private void WithdrawGuarded(Instant now, ContenderHandle? under = null)
    {
        for (var ticket = 0; _guarded > 0 && ticket < _underWay.Count; ticket++)
            if (_underWay[ticket] is { RequiredLock: { } handle } operation && (under is null || under == handle))
            {
                operation.HasLostLock = true;
                _client.Step(new() { Now = now, Kind = ClientInputKind.Cancel, Subject = (ulong)ticket }, _effects);
            }
    }
}
