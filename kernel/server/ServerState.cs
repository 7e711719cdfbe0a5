namespace Quorate.Kernel;

/// <summary>Specifies the state of a server.</summary>
public enum ServerState : byte
{
    /// <summary>Reading the superblock, the snapshot and the journal.</summary>
    Recovering,
    /// <summary>Running without a leader.</summary>
    Looking,
    /// <summary>Serving clients.</summary>
    Serving,
    /// <summary>Completing outstanding work after <see cref="OperatorRequest.Stop"/>.</summary>
    Stopping,
    /// <summary>Stopped gracefully. The host may exit.</summary>
    Stopped,
    /// <summary>Failed; see <see cref="Server.Failure"/> for the reason. Nothing further is acknowledged.</summary>
    Failed,
}
