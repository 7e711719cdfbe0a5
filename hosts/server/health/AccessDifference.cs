namespace Quorate.Hosts.Embedded;

/// <summary>The result of comparing a connected server's access settings with this server's.</summary>
/// <param name="Server">The id of the other server, which need not be a member.</param>
/// <param name="Settings">The ids of the settings that differ; empty if all match.</param>
internal sealed record AccessDifference(int Server, string[] Settings);
