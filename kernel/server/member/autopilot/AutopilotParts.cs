namespace Quorate.Kernel.Members;

/// <summary>Creates and holds the autopilot and the components that collect its information about other servers.</summary>
internal sealed class AutopilotParts
{
    public AutopilotParts(ServerContext context, Lifecycle lifecycle, MembershipParts membership)
    {
        Survey = new(context.Settings, context.Raft, context.Links);
        Newcomers = new(context.Settings, context.Clock, membership.Bootstrap);
        Autopilot = new(context, lifecycle, Survey, Newcomers, membership.Reconfigurer, membership.Contacts);
    }

    public MemberSurvey Survey { get; }

    public Newcomers Newcomers { get; }

    public Autopilot Autopilot { get; }
}
