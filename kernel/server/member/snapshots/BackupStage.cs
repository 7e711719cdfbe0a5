namespace Quorate.Kernel;

/// <summary>The stages of a backup that an operator has requested.</summary>
internal enum BackupStage : byte
{
    /// <summary>No backup was requested.</summary>
    None,
    /// <summary>Waiting until this member has applied every write that was acknowledged before the backup was requested.</summary>
    Confirming,
    /// <summary>All previously acknowledged writes are applied. The snapshot starts once any snapshot in progress has finished.</summary>
    Due,
    /// <summary>The snapshot is being written.</summary>
    Writing,
    /// <summary>The snapshot is complete and durable. It is kept until <see cref="OperatorRequest.EndBackup"/>.</summary>
    Ready,
    /// <summary>The backup failed; <see cref="OnlineBackup.Failure"/> has the reason.</summary>
    Failed,
}
