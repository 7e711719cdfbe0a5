using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>Receives the items that an <see cref="IAdminView"/> lists. Implement only the methods for the requested listings.</summary>
internal interface IAdminListing
{
    /// <summary>Whether the listing accepts no more items.</summary>
    bool IsFull { get; }
    void Connection(in ConnectionView connection) { }
    /// <summary>Adds a session with its expiry time.</summary>
    void Session(SessionId session, Instant deadline) { }
    /// <summary>Adds a path that a session owns or watches.</summary>
    void Path(SessionId session, ReadOnlySpan<byte> path) { }
    /// <summary>Counts the items that were not listed, because <see cref="IsFull"/> was true.</summary>
    void LeaveOut(int count) { }
}
