namespace Quorate.Hosts.Tcp;

/// <summary>What is wrong with a file of certificates or secrets. The log shows it as text.</summary>
internal sealed record FileWarning(FileFault Fault, string What, string Remedy = "")
{
    public override string ToString() => $"{What} {Remedy}".Trim();
}

internal enum FileFault
{
    /// <summary>A read of the files has not ended.</summary>
    ReadHangs,
    /// <summary>The files have a fault, but the configuration has since switched to other files or settings.</summary>
    Superseded,
    /// <summary>A certificate expires, but would outlast a restart.</summary>
    ExpiresSoon,
    /// <summary>A certificate has expired, or would not outlast a restart.</summary>
    ExpiresNow,
    /// <summary>The certificates in use lock out clients or members.</summary>
    Unfit,
    /// <summary>The files have changed, and are refused.</summary>
    NotInUse,
    /// <summary>The files have changed in a way that may be planned, and that only a restart applies.</summary>
    AwaitsRestart,
}

/// <summary>Why the new content of files must not replace the content in use.</summary>
/// <param name="Why">The reason, and what to do.</param>
/// <param name="MayBePlanned">Whether the content is sound, and only the operator knows whether clients are prepared for it.</param>
internal sealed record FileRefusal(string Why, bool MayBePlanned = false);
