namespace Quorate.Hosts.Embedded;

/// <summary>
/// The argument of the <see cref="ServerOptions.BeforeServing"/> hook: a server that has recovered its data, but has not yet bound its
/// ports.
/// </summary>
/// <param name="Queries">Reads the state of the kernel.</param>
/// <param name="Request">Passes an operator's request to the kernel.</param>
/// <param name="TryBind">Binds the ports that are not bound yet. Returns why one of them is still missing; null if none is.</param>
internal sealed record RecoveredServer(KernelQueries Queries, Action<OperatorRequest, ReadOnlySpan<byte>> Request, Func<string?> TryBind);
