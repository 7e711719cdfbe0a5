namespace Quorate.Hosts.Embedded;

/// <summary>What speaks against a server as a new member.</summary>
/// <param name="IsStuck">Whether it says that its disk fails, or has less room than a member needs.</param>
/// <param name="OtherAccess">A setting by which it admits other clients than this server; null for none.</param>
internal sealed record NewcomerStatus(bool IsStuck, string? OtherAccess);
