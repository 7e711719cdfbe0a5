namespace Quorate.Hosts.Embedded;

/// <summary>A server that has read its data but has no ports yet, as <see cref="ServerOptions.BeforeServing"/> gets it.</summary>
/// <param name="Queries">Reads the state of the kernel.</param>
/// <param name="Request">Passes an operator's request to the kernel.</param>
/// <param name="TryBind">Binds the ports that are not bound yet. Returns why one of them is still missing; null if none is.</param>
internal sealed record RecoveredServer(KernelQueries Queries, Action<OperatorRequest, ReadOnlySpan<byte>> Request, Func<string?> TryBind);
