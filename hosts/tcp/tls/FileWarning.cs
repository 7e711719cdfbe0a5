namespace Quorate.Hosts.Tcp;

/// <summary>A problem with a certificate or secret file, and its remedy.</summary>
internal sealed record FileWarning(FileFault Fault, string What, string Remedy = "")
{
    public override string ToString() => $"{What} {Remedy}".Trim();
}

internal enum FileFault
{
    /// <summary>Reading the files has blocked, and has not returned yet.</summary>
    ReadHangs,
    /// <summary>The files have a fault, but the configuration has since switched to other files or settings.</summary>
    Superseded,
    /// <summary>A certificate expires soon, but there is still enough time to restart the server.</summary>
    ExpiresSoon,
    /// <summary>A certificate has expired, or would expire before a restart completes.</summary>
    ExpiresNow,
    /// <summary>The certificates in use lock out clients or members.</summary>
    Unfit,
    /// <summary>The files have changed, but the new contents were rejected, so the previous contents remain in use.</summary>
    NotInUse,
    /// <summary>
    /// The files have changed in a way that may be intentional, such as a new CA, but that takes effect only after a restart.
    /// </summary>
    AwaitsRestart,
}

/// <summary>Why the new content of files must not replace the content in use.</summary>
/// <param name="Why">The reason, and what to do.</param>
/// <param name="MayBePlanned">Whether the content is sound, and only the operator knows whether clients are prepared for it.</param>
internal sealed record FileRefusal(string Why, bool MayBePlanned = false);
