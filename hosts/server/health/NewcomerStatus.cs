namespace Quorate.Hosts.Embedded;

/// <summary>The result of checking a prospective member for problems that would prevent adding it to the cluster.</summary>
/// <param name="IsStuck">Whether it reports a failing disk or too little free space.</param>
/// <param name="OtherAccess">An access control setting that differs between that server and this one; null if all match.</param>
internal sealed record NewcomerStatus(bool IsStuck, string? OtherAccess);
