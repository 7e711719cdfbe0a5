using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>The dependencies shared by the components of a <see cref="Front"/>.</summary>
/// <param name="Settings">The settings.</param>
/// <param name="Limits">The limits.</param>
/// <param name="Machine">The replicated state that clients read.</param>
/// <param name="Proposer">Proposes commands for the log.</param>
/// <param name="Incarnation">This member's current incarnation, which tags its proposals.</param>
/// <param name="Statistics">The counters.</param>
/// <param name="Audit">Reports the requests of clients.</param>
internal sealed record FrontContext(
    Settings Settings, Limits Limits, Machine Machine, IProposer Proposer, Incarnation Incarnation, ServerStatistics Statistics,
    AuditTrail Audit);
