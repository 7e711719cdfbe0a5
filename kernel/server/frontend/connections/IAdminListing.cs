using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The receiver of the lists of an <see cref="IAdminView"/>. It implements what the lists that it asks for contain.</summary>
internal interface IAdminListing
{
    /// <summary>Whether nothing more is wanted.</summary>
    bool IsFull { get; }
    void Connection(in ConnectionView connection) { }
    /// <summary>Adds a session with its expiry time.</summary>
    void Session(SessionId session, Instant deadline) { }
    /// <summary>Adds a path that a session owns or watches.</summary>
    void Path(SessionId session, ReadOnlySpan<byte> path) { }
    /// <summary>Counts what was not listed, because <see cref="IsFull"/> was true.</summary>
    void LeaveOut(int count) { }
}
