namespace Quorate.Hosts.Embedded;

/// <summary>The reasons not to add a server as a member.</summary>
/// <param name="IsStuck">Whether it reports a failing disk or too little free space.</param>
/// <param name="OtherAccess">An access control setting in which it differs from this server; null for none.</param>
internal sealed record NewcomerStatus(bool IsStuck, string? OtherAccess);
