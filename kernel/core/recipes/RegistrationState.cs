namespace Quorate;

/// <summary>Specifies the state of a registration.</summary>
public enum RegistrationState : byte
{
    /// <summary>The znode is being created or checked.</summary>
    Seeking,
    /// <summary>The znode exists and belongs to this session.</summary>
    Registered,
    /// <summary>The znode belongs to another session. The registration waits until it is deleted.</summary>
    Blocked,
    /// <summary>A server rejected the registration, for example because of an ACL. It is retried every 10 seconds.</summary>
    Rejected,
    /// <summary>The registration was released, and its znode is deleted.</summary>
    Released,
}
